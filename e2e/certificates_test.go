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

// A renewal can wait minutes for a component. Its timer cannot start another run meanwhile.
func rotationRestartsRenewal(t *testing.T, c *harness.Cluster) {
	host := harness.HAPlanes[0]
	// The suspended scheduler delays the renewal's probe, so the renewal can be suspended too.
	pid := c.Shell(t, host, `set -e
systemctl start clusterctl-renewal.service
systemctl kill --signal=STOP kube-scheduler.service
trap 'systemctl kill --signal=CONT kube-scheduler.service' EXIT
systemctl start --no-block clusterctl-renewal.service
timeout 30 sh -c 'until systemctl kill --kill-whom=main --signal=STOP clusterctl-renewal.service 2>/dev/null; do :; done'
systemctl show --property MainPID --value clusterctl-renewal.service`)
	c.CLI(t, "certs", "rotate", c.Spec, "--yes").Exits(t, 0)
	if c.Shell(t, host, "systemctl show --property MainPID --value clusterctl-renewal.service") == pid {
		t.Fatal("the renewal that started before the rotation is still running")
	}
	c.AwaitHealthy(t)
}
