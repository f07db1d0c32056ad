package spec_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestTyposAreNamed(t *testing.T) {
	aliases := "a0: &a0 [x]"
	for i := range 10 {
		aliases += fmt.Sprintf(", a%d: &a%[1]d [%s]", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
	}
	values := func(text string) string {
		return local("  addons: {charts: [{name: shop, chart: ./shop, values: {" + text + "}}]}\n")
	}
	for _, c := range [][2]string{
		{local("\tnetwork: {}\n"), "the line is indented with a tab; indent with spaces"},
		{"```yaml\n" + local("") + "```\n", "a Markdown code fence is not YAML; delete this line"},
		{local("  network:\n    cni:\u00a0none\n    nodeMask: 24\n"), "unexpected no-break space (U+00A0) in column 9; replace it with an ordinary space"},
		{local("  network:\n    cni:\u00a0none\n"), "unexpected no-break space (U+00A0) in column 9"},
		{local("\u3000network: {}\n"), "unexpected ideographic space (U+3000) in column 1"},
		{local("  \u200bnetwork: {}\n"), "unexpected zero width space (U+200B) in column 3; delete this invisible character"},
		{local("  network: {cni: \x1b[0mnone}\n"), "spec.yaml:9: invalid YAML: control characters are not allowed"},
		{values(aliases), "YAML aliases (*name) expand to too much data"},
		{values("a: 1, a: 2"), `mapping key "a" already defined`},
	} {
		if _, err := spec.Parse("spec.yaml", []byte(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("got %v, want %s", err, c[1])
		}
	}
}

func TestValuesAndCommentsHaveNoTypos(t *testing.T) {
	_, err := spec.Parse("spec.yaml", []byte(local("  # a:\u00a0b\n  notes: |\n    ```\n    \ta:\u00a0b\n")))
	if got, ok := err.(*spec.Error); !ok || len(got.Problems) != 1 || got.Problems[0].Field != "spec.notes" {
		t.Errorf("got %v, want only the unknown field", err)
	}
}

func TestBooleansOfYAML12(t *testing.T) {
	for word, want := range map[string]bool{"TRUE": true, "True": true, "FALSE": false, "False": false} {
		c, err := spec.Parse("spec.yaml", []byte(strings.Replace(local(""), "replicas: 1}", "replicas: 1, schedulable: "+word+"}", 1)))
		if err != nil || *c.Spec.ControlPlane.Schedulable != want {
			t.Errorf("%s is not read as %t; error %v", word, want, err)
		}
	}
}

func TestDNSNamesAreNormalized(t *testing.T) {
	const text = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {bastion: {address: Jump.test.}}}
  network: {clusterDomain: Cluster.Local.}
  addons: {dns: {zones: {Corp.test.: [192.0.2.54], corp.test: [192.0.2.53]}}}
  controlPlane:
    endpoint: LB.test.:443
    certSANs: [api.example.test., API.example.test, "*.Apps.test."]
    hosts: [{name: cp-1, address: CP.test., privateAddress: 192.0.2.1}]
`
	c, err := spec.Parse("spec.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	cp := c.Spec.ControlPlane
	got := fmt.Sprintln(cp.CertSANs, cp.Endpoint, cp.Hosts[0].Address, cp.Hosts[0].Bastion.Address, c.Spec.Network.ClusterDomain, c.Spec.Addons.DNS.Zones)
	if want := "[api.example.test *.apps.test] lb.test:443 cp.test jump.test cluster.local map[corp.test:[192.0.2.53 192.0.2.54]]\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
	for _, bad := range []string{".", "api.test..", "192.0.2.7."} {
		if _, err := spec.Parse("spec.yaml", []byte(strings.Replace(text, "API.example.test", bad, 1))); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func TestATypoReplacesTheParserError(t *testing.T) {
	for text, want := range map[string]int{"a:\n  b: c\n\td: e\n": 1, "~~~yaml\n" + local("") + "~~~\n": 2} {
		_, err := spec.Parse("spec.yaml", []byte(text))
		if invalid, ok := errors.AsType[*spec.Error](err); !ok || len(invalid.Problems) != want {
			t.Errorf("want %d problems, got: %v", want, err)
		}
	}
}
