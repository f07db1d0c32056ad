//go:build soak

package e2e

import (
	"strings"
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
		{Name: "TenantsCannotStopARevocation", Run: tenantsCannotStopARevocation},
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

// TestRemovalOfAWorkerThatJustFailed begins while the API still reports the worker and its CoreDNS pod as ready.
func TestRemovalOfAWorkerThatJustFailed(t *testing.T) {
	c := newTwoNodeCluster(t)
	c.Shell(t, trueWorker, "systemctl stop kubelet && systemd-run --on-active=100ms --timer-property=AccuracySec=1ms ip link set eth0 down")
	c.Edit(t, "- name: default\n      replicas: 1", "- name: default\n      replicas: 0")
	c.Edit(t, "  controlPlane:\n", "  controlPlane:\n    schedulable: true\n")
	c.Edit(t, "\nspec:\n", "\nspec:\n  upgradePolicy: {workloadTimeout: 2m}\n") // Kubernetes replaces the pod after five minutes.
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove-all-workers").Exits(t, 0)
	serving := c.Kubectl(t, "get", "endpointslices", "--namespace=kube-system", "--selector=kubernetes.io/service-name=kube-dns", "--output=jsonpath={..endpoints[?(@.conditions.ready==true)].nodeName}")
	if !strings.Contains(serving, truePlane) || strings.Contains(serving, trueWorker) {
		t.Errorf("cluster DNS is served by %q", serving)
	}
}
