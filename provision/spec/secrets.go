package spec

import (
	"regexp"
	"strings"
)

// privateScope matches the scope of a host file that is secret, or whose mode does not let others read it.
var privateScope = regexp.MustCompile(` (Secret=true|Mode=\d+[0-3])\b`)

// SecretInput is an environment variable or a file from which commands read a secret of the spec.
type SecretInput struct {
	Field    string // its path, without list indexes
	Variable string // empty for a file
	Path     string // as the spec has it: relative to the spec file, absolute, or starting with ~
}

// SecretInputs returns the secrets that a machine needs to apply the spec. One can appear several times.
func (c *Cluster) SecretInputs() (out []SecretInput) {
	for _, u := range c.uses() {
		sshKey := strings.HasSuffix(u.field, ".keyPath") && u.field != "spec.bundle.keyPath"
		switch {
		case u.effect == readsVariable:
			out = append(out, SecretInput{Field: u.field, Variable: u.value[strings.LastIndex(u.value, "=")+1:]})
		case u.effect == readsFile && (u.secret || sshKey || privateScope.MatchString(u.scope)):
			out = append(out, SecretInput{Field: u.field, Path: u.value})
		}
	}
	for h := range c.hosts() {
		if h.SudoPassword {
			return append(out, SecretInput{Field: "sudoPassword", Variable: "CLUSTERCTL_SUDO_PASSWORD"})
		}
	}
	return out
}
