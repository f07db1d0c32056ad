//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

func TestExpiredCertificatesAreRenewedAtStartup(t *testing.T) {
	t.Parallel()
	aYearOff(t, newLocalCluster(t, "e2e-certs", harness.KubernetesVersion, 1, 1))
}
