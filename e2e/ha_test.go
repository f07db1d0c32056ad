//go:build e2e

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// TestHA runs the main paths on three control-plane hosts and two workers.
func TestHA(t *testing.T) {
	harness.RunOnHACluster(t, []harness.Scenario{
		{Name: "NodesAndAPIServersAnswer", Run: clusterAnswers},
		{Name: "UpAgainChangesNothing", Run: upAgainChangesNothing},
		{Name: "StatusShowsAHealthyCluster", Run: statusShowsHealth},
		{Name: "AnotherSpecOfTheSameNameIsRefused", Run: sameNameIsRefused},
		{Name: "ACopyOfTheSpecBesideItIsRefused", Run: copyIsRefused},
		{Name: "PodsReachEachOther", Run: podsReachEachOther},
		{Name: "NobodyOutsideWasAsked", Run: nobodyOutsideWasAsked},
		{Name: "StrangersAreKeptOut", Run: strangersAreKeptOut},
		{Name: "SecretsAreEncryptedInEtcd", Run: secretsAreEncrypted},
		{Name: "ArgumentsArriveByteForByte", Run: argumentsArrive},
		{Name: "KubeletsServeCertificatesOfTheCluster", Run: kubeletCertificates},
		{Name: "CertificatesAreRotated", Run: certificatesAreRotated},
		{Name: "RotationRestartsARunningRenewal", Run: rotationRestartsRenewal},
		{Name: "KeysAreOnlyWhereTheyAreNeeded", Run: keysStayHome},
		{Name: "NoSecretIsPrintedOrLogged", Run: nothingLeaks},
		{Name: "ABackupIsRestored", Run: backupIsRestored},
		{Name: "DriftIsNamedAndRepaired", Run: driftIsRepaired},
		{Name: "InterruptedRolloutIsResumed", Run: interruptedRollout},
		{Name: "ACrashingSchedulerIsRolledBack", Run: crashingScheduler},
		{Name: "ADeadWorkerIsReplacedAndOneThatLeavesIsDeleted", Run: workerDiesAndLeaves},
	})
}
