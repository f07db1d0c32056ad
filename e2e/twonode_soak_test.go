//go:build soak

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

func TestEncryptionChangesAndNodeFaults(t *testing.T) {
	newTwoNodeCluster(t).Run(t, []harness.Scenario{
		{Name: "OnePhaseAloneEncryptsSecrets", Run: encryptedByOnePhase},
		{Name: "ABatchThatIsRolledBackKeepsItsEncryption", Needs: "OnePhaseAloneEncryptsSecrets", Run: rolledBackWithItsFiles},
		{Name: "AKeyServiceTakesOverAndGoes", Needs: "OnePhaseAloneEncryptsSecrets", Run: keyService},
		{Name: "FlushedServiceRulesAreNamedAndComeBack", Run: flushedRules},
		{Name: "AKubeletInACrashLoopIsNoReadyNode", Run: crashingKubelet},
	})
}

// TestWhatIsSaidIsTrue runs one case of each feature that needs only two nodes.
//
//suite:make with-storage
func TestWhatIsSaidIsTrue(t *testing.T) {
	newTwoNodeCluster(t).Run(t, []harness.Scenario{
		{Name: "OnePhaseAloneEncryptsSecrets", Run: encryptedByOnePhase},
		{Name: "ThePageOnHardeningIsTrue", Needs: "OnePhaseAloneEncryptsSecrets", Run: hardeningPageIsTrue},
		{Name: "DualStackCarriesTraffic", Run: dualStackCarriesTraffic},
		{Name: "HostSettingsApplyAndRevert", Run: hostSettingsApplyAndRevert},
		{Name: "ControlPlaneFilesTakeEffect", Run: controlPlaneFilesTakeEffect},
		{Name: "ScalingDownWaitsForAJob", Run: scalingDownWaitsForAJob},
		{Name: "ChartGuardsHoldWithControllers", Run: chartGuardsHoldWithControllers},
		{Name: "AuditNamesAffectedHosts", Run: auditNamesAffectedHosts},
		{Name: "SignedBundleServesTheCluster", Run: signedBundleServesTheCluster},
		{Name: "OffSiteBackupRestoresALostControlPlane", Run: offSiteBackupRestoresALostControlPlane},
	})
}
