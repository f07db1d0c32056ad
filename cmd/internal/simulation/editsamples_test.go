package simulation

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"sigs.k8s.io/yaml"

	"clusterctl/provision/file"
	"clusterctl/provision/spec"
)

// tree is a part of a spec. Its shape is that of the spec's types, so it has no type of its own.
type tree = map[string]any

// editCatalog is testdata/edits.yaml, which explains its notation.
type editCatalog struct {
	WithoutEffect []struct {
		Reason string
		Fields []string // regular expressions
	}
	KeptIfUnset []string // fields whose removal keeps the cluster's value

	Files   map[string]string
	Bases   map[string]tree
	Samples map[string][]tree // by the name of their base
}

func loadEdits(t *testing.T) (c editCatalog) {
	text, err := os.ReadFile("testdata/edits.yaml")
	must(t, errors.Join(err, yaml.Unmarshal(text, &c)))
	return c
}

// lacksEffect reports whether a field is on the list of those without a lasting effect.
func (c editCatalog) lacksEffect(field string) bool {
	for _, group := range c.WithoutEffect {
		if regexp.MustCompile(`(^|\.)(` + strings.Join(group.Fields, "|") + `)(\.|$)`).MatchString(field) {
			return true
		}
	}
	return false
}

// writeFiles writes each file in two versions, a/NAME and b/NAME, beside the spec. It returns the values of the variables.
func (c editCatalog) writeFiles(t *testing.T, dir string) (variables []string) {
	files := map[string][]byte{}
	for n, side := range []string{"a", "b"} {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		must(t, err)
		ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: side}, IsCA: true, BasicConstraintsValid: true,
			KeyUsage: x509.KeyUsageCertSign, NotBefore: time.Now().AddDate(0, 0, -1), NotAfter: time.Now().AddDate(20, 0, 0)}
		cert, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
		must(t, err)
		private, err := x509.MarshalPKCS8PrivateKey(key)
		must(t, err)
		files[side+"/ca.pem"], files[side+"/ca.key"] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
		identity, err := age.GenerateX25519Identity()
		must(t, err)
		files["identities"] = fmt.Appendln(files["identities"], identity)
		variables = append(variables, "$RECIPIENT_"+strings.ToUpper(side), identity.Recipient().String(),
			"$CA_"+strings.ToUpper(side), strings.ReplaceAll(string(files[side+"/ca.pem"]), "\n", `\n`))
		for name, text := range c.Files {
			files[side+"/"+name] = []byte(strings.ReplaceAll(text, "$N", strconv.Itoa(n+1)))
		}
	}
	must(t, file.WriteTree(dir, files))
	return variables
}

// specFields returns the paths of the spec's fields that are not objects. A list does not show in a path.
func specFields(prefix string, t reflect.Type) (out []string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return []string{prefix}
	}
	for f := range t.Fields() {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "-" && f.IsExported() {
			out = append(out, specFields(strings.Trim(prefix+"."+name, "."), f.Type)...)
		}
	}
	return out
}

// leaf is a value of a sample that the test edits.
type leaf struct {
	field         string
	first, second string
	invalid       bool // the spec does not accept the first value here, and there is no second
}

// variant chooses the value of each leaf, by its number. The empty text removes the field.
type variant func(n int, l leaf) string

func firstValues(_ int, l leaf) string {
	if l.invalid {
		return ""
	}
	return l.first
}

// with returns the first values, except for one leaf.
func with(number int, value string) variant {
	return func(n int, l leaf) string {
		if n == number {
			return value
		}
		return firstValues(n, l)
	}
}

// render returns a sample with the values of a variant, and its leaves.
func render(sample tree, choose variant) (out tree, leaves []leaf) {
	var walk func(path string, node any) any
	walk = func(path string, node any) any {
		switch node := node.(type) {
		case tree:
			object := tree{}
			for _, key := range slices.Sorted(maps.Keys(node)) {
				if value := walk(strings.TrimPrefix(path+"."+key, "."), node[key]); value != nil {
					object[key] = value
				}
			}
			if len(object) > 0 || len(node) == 0 {
				return object
			}
			return nil
		case []any:
			var list []any
			for _, item := range node {
				if value := walk(path, item); value != nil {
					list = append(list, value)
				}
			}
			if len(list) > 0 {
				return list
			}
			return nil
		case string:
			l, edited := leaf{field: path}, false
			if l.first, l.invalid = strings.CutPrefix(node, "refuses "); !l.invalid {
				if l.first, l.second, edited = strings.Cut(node, " => "); !edited {
					return node
				}
			}
			leaves = append(leaves, l)
			return scalar(choose(len(leaves)-1, l))
		}
		return node
	}
	if sample["kind"] == nil {
		sample = tree{"spec": sample}
	}
	out, _ = walk("", sample).(tree)
	return out, leaves
}

func scalar(text string) any {
	if text == "" {
		return nil
	}
	if number, err := strconv.Atoi(text); err == nil && strconv.Itoa(number) == text {
		return number
	}
	if text == "true" || text == "false" {
		return text == "true"
	}
	return text
}

// merged lays a sample over a base. It merges lists of objects by position, and the text "omit" deletes a field.
func merged(base, sample any) any {
	switch sample := sample.(type) {
	case tree:
		below, _ := base.(tree)
		out := tree{}
		maps.Copy(out, below)
		for key, value := range sample {
			if out[key] = merged(below[key], value); value == "omit" {
				delete(out, key)
			}
		}
		return out
	case []any:
		below, _ := base.([]any)
		out := slices.Clone(sample)
		for i := range min(len(below), len(sample)) {
			out[i] = merged(below[i], sample[i])
		}
		return out
	}
	return sample
}

// editor writes the variants of samples to a spec file.
type editor struct {
	t         *testing.T
	path      string
	base      tree
	variables *strings.Replacer
}

func newEditor(t *testing.T, c editCatalog, base, dir string) editor {
	return editor{t, filepath.Join(dir, "cluster.yaml"), tree{"apiVersion": spec.APIVersion, "kind": spec.Kind, "metadata": tree{"name": "sim"}, "spec": c.Bases[base]},
		strings.NewReplacer(c.writeFiles(t, dir)...)}
}

// write returns the error of an invalid spec.
func (e editor) write(sample tree, choose variant) (*spec.Cluster, error) {
	part, _ := render(sample, choose)
	text, err := json.Marshal(merged(e.base, part))
	must(e.t, errors.Join(err, os.WriteFile(e.path, []byte(e.variables.Replace(string(text))), 0o600)))
	return spec.Load(e.path)
}

// outcome is what a plan says about an edit.
type outcome string

const (
	refused   outcome = "is refused"
	planned   outcome = "appears in the plan"
	unchanged outcome = "plans as no change"
)

// editEachField changes and removes each field of a sample whose first values the cluster has.
func (e editor) editEachField(c editCatalog, sample tree, plan func(*spec.Cluster) outcome) {
	_, leaves := render(sample, firstValues)
	for n, l := range leaves {
		if l.invalid {
			if _, err := e.write(sample, with(n, l.first)); err == nil {
				e.t.Errorf("%s: the spec accepts %s", l.field, l.first)
			}
			continue
		}
		plans := 0
		for _, value := range []string{l.second, ""} {
			s, err := e.write(sample, with(n, value))
			got := refused
			if err == nil {
				got = plan(s)
			} else if value != "" {
				e.t.Errorf("%s: the second value is invalid: %v", l.field, err)
			}
			if value == "" && slices.Contains(c.KeptIfUnset, l.field) {
				if got != unchanged {
					e.t.Errorf("%s: its removal %s, but must keep the cluster's value", l.field, got)
				}
			} else if got == planned {
				plans++
			} else if got == unchanged && !c.lacksEffect(l.field) {
				e.t.Errorf("%s: the edit from %q to %q %s, but the field is not listed as without effect", l.field, l.first, value, got)
			}
		}
		if plans == 2 && c.lacksEffect(l.field) {
			e.t.Errorf("%s is listed as without effect, but its edits appear in the plan", l.field)
		}
	}
}
