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
		{Name: "KilledRotationOfAllKeysResumes", Run: killedRotationResumes},
	})
}

func killedRotationResumes(t *testing.T, c *harness.Cluster) {
	c.Kubectl(t, "create", "secret", "generic", "canary", "--from-literal=text=x")
	keys, serials := c.Secrets(t), c.CertificateSerials(t)
	killRotation(t, c).Run(t).Exits(t, 0)
	holdsNewKeys(t, c, keys)
	servesNewCertificates(t, c, serials)
	c.AwaitHealthy(t)
}
