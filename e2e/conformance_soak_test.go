//go:build soak

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// kubernetesOwnTestsPass runs a choice of Kubernetes' conformance tests; "make conformance" runs all.
func kubernetesOwnTestsPass(t *testing.T, c *harness.Cluster) {
	results := filepath.Join(t.TempDir(), "results")
	c.CLI(t, "conformance", c.Spec, "--quick", "--results", results).Exits(t, 0).Says(t, "60 tests passed, 0 failed")
	for _, host := range harness.HAWorkers {
		if got := c.Shell(t, host, "ls /opt/clusterctl /etc/containerd/certs.d; ctr --namespace k8s.io images list --quiet"); strings.Contains(got, "conformance") || strings.Contains(got, "clusterctl.local/e2e") || slices.Contains(strings.Fields(got), "clusterctl.local") {
			t.Errorf("left on %s:\n%s", host, got)
		}
	}
}
