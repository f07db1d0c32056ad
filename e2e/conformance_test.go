//go:build e2e

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// kubernetesOwnTestsPass runs a choice of Kubernetes' conformance tests; "make conformance" runs all.
func kubernetesOwnTestsPass(t *testing.T, c *cluster) {
	results := filepath.Join(t.TempDir(), "results")
	c.cli(t, "conformance", c.spec, "--quick", "--results", results).exits(t, 0).says(t, "60 tests passed, 0 failed")
	for _, host := range workers {
		if got := c.sh(t, host, "ls /opt/clusterctl /etc/containerd/certs.d; ctr --namespace k8s.io images list --quiet"); strings.Contains(got, "conformance") || strings.Contains(got, "clusterctl.local/e2e") || slices.Contains(strings.Fields(got), "clusterctl.local") {
			t.Errorf("left on %s:\n%s", host, got)
		}
	}
}
