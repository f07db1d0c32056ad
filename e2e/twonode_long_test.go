//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// TestWhatIsSaidIsTrue runs one case of each feature that needs only two nodes.
func TestWhatIsSaidIsTrue(t *testing.T) {
	t.Parallel()
	newTwoNodeCluster(t).Run(t, []harness.Scenario{
		{Name: "OnePhaseAloneEncryptsSecrets", Run: encryptedByOnePhase},
		{Name: "ThePageOnHardeningIsTrue", Needs: "OnePhaseAloneEncryptsSecrets", Run: hardeningPageIsTrue},
		{Name: "DualStackCarriesTraffic", Run: dualStackCarriesTraffic},
		{Name: "HostSettingsApplyAndRevert", Run: hostSettingsApplyAndRevert},
		{Name: "ControlPlaneFilesTakeEffect", Run: controlPlaneFilesTakeEffect},
		{Name: "ScalingDownWaitsForAJob", Run: scalingDownWaitsForAJob},
		{Name: "AuditNamesAffectedHosts", Run: auditNamesAffectedHosts},
		{Name: "SignedBundleServesTheCluster", Run: signedBundleServesTheCluster},
		{Name: "OffSiteBackupRestoresALostControlPlane", Run: offSiteBackupRestoresALostControlPlane},
	})
}
