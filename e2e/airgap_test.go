//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// nobodyOutsideWasAsked: the cluster is up and pods run, and no packet but DNS was for anybody else.
func nobodyOutsideWasAsked(t *testing.T, c *harness.Cluster) {
	if got := harness.NFT(t, "list table ip clusterctl-e2e\n"); !strings.Contains(got, "counter packets 0 bytes 0 drop") {
		t.Errorf("hosts or pods asked somebody outside:\n%s", got)
	}
	if _, err := c.TryShell(t.Context(), harness.HAWorkers[0], "curl --silent --max-time 1 http://192.0.2.1:81"); err == nil {
		t.Error("192.0.2.1 answers, and it is nobody's address")
	}
	if got := harness.NFT(t, "list table ip clusterctl-e2e\n"); !strings.Contains(got, "192.0.2.1 . tcp . 81") {
		t.Errorf("the test does not see what hosts send outside:\n%s", got)
	}
}
