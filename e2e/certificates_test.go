//go:build e2e

package e2e

import (
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// certificatesAreRotated while a client writes and reads through a node's balancer. Every program shows another
// certificate then.
func certificatesAreRotated(t *testing.T, c *harness.Cluster) {
	client := harness.StartClient(t, c.BalancedClient(t, harness.HAWorkers[1]), 50*time.Millisecond, time.Second)
	before := c.CertificateSerials(t)
	c.CLI(t, "certs", "rotate", c.Spec, "--yes").Exits(t, 0)
	after := c.CertificateSerials(t)
	for name, serial := range before {
		if after[name] == serial || after[name] == "" {
			t.Errorf("%s shows certificate %q, and %q before", name, after[name], serial)
		}
	}
	if len(before) < 20 {
		t.Errorf("only %d certificates were seen", len(before))
	}
	// One write may fail, as harness.VerifyNoFailedRequests explains.
	if r := harness.StopClient(t, client); r.Requests < 20 || r.Failures > 1 {
		t.Errorf("%d of %d requests failed", r.Failures, r.Requests)
	}
}
