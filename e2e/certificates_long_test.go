//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// TestCertificateLifecycle runs on two nodes. TestHASoak repeats it on three control-plane hosts under load.
func TestCertificateLifecycle(t *testing.T) {
	t.Parallel()
	c := newLocalCluster(t, "e2e-certs", harness.KubernetesVersion, 1, 1)
	c.Run(t, []harness.Scenario{
		{Name: "ExpiredCertificatesAreRenewedAtStartup", Run: aYearOff},
		{Name: "RotationRestartsARunningRenewal", Run: rotationRestartsRenewal},
		{Name: "KilledRotationOfAllKeysResumes", Run: killedRotationResumes},
	})
}

// A renewal can wait minutes for a component. Its timer cannot start another run meanwhile.
func rotationRestartsRenewal(t *testing.T, c *harness.Cluster) {
	const host = "e2e-certs-cp-1"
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

func killedRotationResumes(t *testing.T, c *harness.Cluster) {
	c.Kubectl(t, "create", "secret", "generic", "canary", "--from-literal=text=x")
	keys, serials := c.Secrets(t), c.CertificateSerials(t)
	killRotation(t, c).Run(t).Exits(t, 0)
	holdsNewKeys(t, c, keys)
	servesNewCertificates(t, c, serials)
	c.AwaitHealthy(t)
}
