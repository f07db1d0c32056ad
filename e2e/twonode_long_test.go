//go:build long

package e2e

import (
	"os"
	"testing"

	"clusterctl/e2e/harness"
)

const (
	truePlane  = "e2e-true-cp-1"
	trueWorker = "e2e-true-default-1"
	// trueNetwork is the prefix of the hosts' addresses. This machine has the first one.
	trueNetwork = "10.89.44"
)

// TestWhatIsSaidIsTrue breaks what programs do not say of themselves, on the smallest cluster: each part leaves it whole.
func TestWhatIsSaidIsTrue(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := harness.Replace(t, string(example), "\n  name: local\n", "\n  name: e2e-true\n")
	text = harness.Replace(t, text, "local: {}", `local: {subnet: "`+trueNetwork+`.0/24,fd89:40:44::/64"}`) +
		`  network: {podCIDR: "10.244.0.0/16,fd89:40:244::/56", serviceCIDR: "10.96.0.0/16,fd89:40:96::/112"}` + "\n"
	c := harness.NewCluster(t, "e2e-true", harness.Replace(t, text, "version: "+harness.KubernetesVersion+"\n", "version: "+harness.KubernetesVersion+"\n    encryption: none\n"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Run(t, []harness.Scenario{
		{Name: "OnePhaseAloneEncryptsSecrets", Run: encryptedByOnePhase},
		{Name: "ThePageOnHardeningIsTrue", Needs: "OnePhaseAloneEncryptsSecrets", Run: hardeningPageIsTrue},
		{Name: "ABatchThatIsRolledBackKeepsItsEncryption", Needs: "OnePhaseAloneEncryptsSecrets", Run: rolledBackWithItsFiles},
		{Name: "AKeyServiceTakesOverAndGoes", Needs: "OnePhaseAloneEncryptsSecrets", Run: keyService},
		{Name: "FlushedServiceRulesAreNamedAndComeBack", Run: flushedRules},
		{Name: "AKubeletInACrashLoopIsNoReadyNode", Run: crashingKubelet},
		{Name: "DualStackCarriesTraffic", Run: dualStackCarriesTraffic},
		{Name: "HostSettingsApplyAndRevert", Run: hostSettingsApplyAndRevert},
		{Name: "ControlPlaneFilesTakeEffect", Run: controlPlaneFilesTakeEffect},
		{Name: "ScalingDownWaitsForAJob", Run: scalingDownWaitsForAJob},
		{Name: "AuditNamesAffectedHosts", Run: auditNamesAffectedHosts},
		{Name: "SignedBundleServesTheCluster", Run: signedBundleServesTheCluster},
		{Name: "OffSiteBackupRestoresALostControlPlane", Run: offSiteBackupRestoresALostControlPlane},
	})
}
