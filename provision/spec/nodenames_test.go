package spec_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"clusterctl/provision/spec"
)

type specCases = map[string]struct {
	text string
	want []string
}

func TestNodeNamesAreDNSSubdomains(t *testing.T) {
	named := func(name string) string { return ssh("name: " + name + ", address: 192.0.2.1") }
	const field = "9: spec.controlPlane.hosts[0].name: "
	check(t, specCases{
		"dots":         {named("Node1.Internal"), nil},
		"longest":      {named(strings.Repeat("abcdefghi.", 25) + "com"), nil},
		"too long":     {named(strings.Repeat("abcdefghi.", 25) + "info"), []string{field + "must have at most 253 characters, has 254"}},
		"trailing dot": {named("node1.internal."), []string{field + `must be a DNS name (letters, digits, hyphens and dots), got "node1.internal."; write node1.internal`}},
		"empty label":  {named("a..b"), []string{field + `must be a DNS name (letters, digits, hyphens and dots), got "a..b"`}},
		"path":         {named("../b"), []string{field + `must be a DNS name (letters, digits, hyphens and dots), got "../b"`}},
	})
}

func TestShortHostNamesAreDistinctLabelValues(t *testing.T) {
	fits := strings.Repeat("a", 63)
	if got := spec.ShortHostName(fits); got != fits {
		t.Errorf("a name of 63 characters became %s", got)
	}
	// Nodes carry this value, so it must not change between releases.
	if got, want := spec.ShortHostName(strings.Repeat("a", 64)), strings.Repeat("a", 54)+"-ffe054fe"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	prefix := strings.Repeat("a", 53) + "." + strings.Repeat("b", 60)
	one, two := spec.ShortHostName(prefix+"1"), spec.ShortHostName(prefix+"2")
	if one == two || len(content.IsLabelValue(one)) > 0 || len(content.IsDNS1123Subdomain(one)) > 0 {
		t.Errorf("short names %s and %s", one, two)
	}
}
