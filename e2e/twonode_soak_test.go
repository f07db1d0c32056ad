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
