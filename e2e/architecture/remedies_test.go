package architecture

import (
	"bytes"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/remedytest"
	"clusterctl/provision/spec"
)

// TestAdviceIsARemedy: what people are told to do has a type of its own, by which it can be found.
func TestAdviceIsARemedy(t *testing.T) {
	plain := remedytest.Collect(t, ".").Plain
	for _, text := range slices.Sorted(maps.Keys(plain)) {
		t.Errorf("%v: advice belongs in remedy.Steps: %q", plain[text], text)
	}
}

// TestRemediesNameWhatThereIs: fields of the spec and targets of the Makefile.
func TestRemediesNameWhatThereIs(t *testing.T) {
	schema, err := spec.Schema()
	if err != nil {
		t.Fatal(err)
	}
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	field, name, target := regexp.MustCompile(`\bspec(\.[a-zA-Z0-9]+)+`), regexp.MustCompile(`(?:^|[^\\\w])([a-z]+[A-Z]\w+)`), regexp.MustCompile(`\bmake ([a-z-]+)$`)
	check, page := regexp.MustCompile(`ignorePreflight: \[([a-z-]+)`), regexp.MustCompile(`\bdocs/[a-z/-]+\.md\b`)
	foreign := []string{"storedVersions", "automountServiceAccountToken", "securityContext", "runAsUser", "runAsNonRoot", "schedulerName", "caBundle", "hostPath", "startsWith", "vApp", "vCenter", "cronJob"} // of Kubernetes, vSphere and Cilium
	said := remedytest.Collect(t, ".").Texts
	for text := range said {
		for _, f := range field.FindAllString(text, -1) {
			file := strings.ReplaceAll(f, ".", ": {") + ": null" + strings.Repeat("}", strings.Count(f, "."))
			if _, err := spec.Parse("", []byte(file)); strings.Contains(err.Error(), "unknown field") {
				t.Errorf("the spec has no field %s: %s", f, text)
			}
		}
		for _, n := range name.FindAllStringSubmatch(text, -1) {
			if !bytes.Contains(schema, []byte(`"`+n[1]+`"`)) && !slices.Contains(foreign, n[1]) {
				t.Errorf("the spec has no field or value %s: %s", n[1], text)
			}
		}
		for _, m := range check.FindAllStringSubmatch(text, -1) {
			if !slices.ContainsFunc(spec.PreflightChecks(), func(c spec.PreflightCheck) bool { return c.Name == m[1] }) {
				t.Errorf("there is no preflight check %s: %s", m[1], text)
			}
		}
		if page := page.FindString(text); page != "" {
			if _, err := os.Stat(page); err != nil {
				t.Errorf("%v: %s", err, text)
			}
		}
		if m := target.FindStringSubmatch(text); m != nil && !bytes.Contains(makefile, []byte("\n"+m[1]+":")) {
			t.Errorf("the Makefile has no target %s: %s", m[1], text)
		}
	}
}
