package spec

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// SecretInput is an environment variable or a file from which commands read a secret of the spec.
type SecretInput struct {
	Field    string // its path, without list indexes
	Variable string // empty for a file
	Path     string // as the spec has it: relative to the spec file, absolute, or starting with ~
}

// SecretInputs returns the secrets that a machine needs to apply the spec. One can appear several times.
func (c *Cluster) SecretInputs() (out []SecretInput) {
	contents := c.SecretHostContents()
	eachSetField(reflect.ValueOf(c), "", func(path string, f reflect.StructField, value reflect.Value) {
		secret := Sensitivity(f.Tag.Get("sensitive")) == SecretSource
		sshKey := f.Name == "KeyPath" && path != "spec.bundle.keyPath"
		hostSource := f.Name == "Source" && slices.ContainsFunc(contents, func(content FileContent) bool { return content.Source == value.String() })
		switch variables, several := reflect.TypeAssert[map[string]string](value); {
		case secret && several:
			for _, name := range slices.Sorted(maps.Values(variables)) {
				out = append(out, SecretInput{Field: path, Variable: name})
			}
		case secret && strings.HasSuffix(f.Name, "Variable"):
			out = append(out, SecretInput{Field: path, Variable: value.String()})
		case secret, sshKey, hostSource:
			out = append(out, SecretInput{Field: path, Path: value.String()})
		}
	})
	for h := range c.hosts() {
		if h.SudoPassword {
			return append(out, SecretInput{Field: "sudoPassword", Variable: "CLUSTERCTL_SUDO_PASSWORD"})
		}
	}
	return out
}
