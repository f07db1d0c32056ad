//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestNetworkPolicySuite runs the Netpol tests of Kubernetes' e2e binary on two workers.
func TestNetworkPolicySuite(t *testing.T) {
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := replace(t, string(example), "\n  name: local\n", "\n  name: e2e-netpol\n")
	c := newCluster(t, "e2e-netpol", replace(t, text, "\n      replicas: 1", "\n      replicas: 2")+"  addons: {metrics: none}\n")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	r := c.cli(t, "conformance", c.spec, "--focus", "Netpol", "--results", filepath.Join(t.TempDir(), "results")).exits(t, 0)
	if !regexp.MustCompile(`\b[4-9]\d tests passed, 0 failed`).MatchString(r.stdout) {
		t.Errorf("want at least 40 passed tests:\n%s", r.stdout)
	}
}
