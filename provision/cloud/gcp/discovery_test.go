package gcp

import (
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

// customized uses the optional settings, with the longest cluster name.
func customized(t *testing.T) layout.Cluster {
	t.Helper()
	c := load(t, "name: gcp\n", "name: a234567890123456789012b\n")
	g := c.Spec.Spec.Provider.GCP
	g.Access.AdditionalRules = []spec.FirewallRule{{Ports: []string{"icmp", "udp/30000-32767"}, From: []string{"198.51.100.128/25"}}}
	g.IAM.Workers.Roles = []string{"roles/artifactregistry.reader"}
	c.Machines[len(c.Machines)-1].Spot = true
	return c
}

func TestInputsFitTheDiscoveryDocument(t *testing.T) {
	compute := apicheck.LoadGCP(t, "../../..", "compute")
	for _, a := range run(t, customized(t)).Asked() {
		if !strings.HasPrefix(a.Type, "gcp:compute/") {
			continue
		}
		for _, problem := range compute.CheckInputs(strings.TrimPrefix(a.Type[strings.LastIndex(a.Type, ":")+1:], "Region"), a.Inputs) {
			t.Errorf("%s: %s", a.Name, problem)
		}
	}
	insert, _ := compute.Find("POST", "projects/p/zones/z/instanceGroups")
	if got := compute.CheckRequest(insert, map[string]any{"name": "a_b", "network": "shared", "nmae": "a"}); len(got) != 3 || insert.Permission() != "compute.instanceGroups.create" {
		t.Errorf("%s with an invalid name, a name for a URL and an unknown field: %q", insert.Permission(), got)
	}
}
