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
)

// TestWhatIsSaidIsTrue breaks what programs do not say of themselves, on the smallest cluster: each part leaves it whole.
func TestWhatIsSaidIsTrue(t *testing.T) {
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := harness.Replace(t, string(example), "\n  name: local\n", "\n  name: e2e-true\n")
	c := harness.NewCluster(t, "e2e-true", harness.Replace(t, text, "version: "+harness.KubernetesVersion+"\n", "version: "+harness.KubernetesVersion+"\n    encryption: none\n"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Run(t, []harness.Scenario{
		{Name: "OnePhaseAloneEncryptsSecrets", Run: encryptedByOnePhase},
		{Name: "ThePageOnHardeningIsTrue", Needs: "OnePhaseAloneEncryptsSecrets", Run: hardeningPageIsTrue},
		{Name: "ABatchThatIsRolledBackKeepsItsEncryption", Needs: "OnePhaseAloneEncryptsSecrets", Run: rolledBackWithItsFiles},
		{Name: "AKeyServiceTakesOverAndGoes", Needs: "OnePhaseAloneEncryptsSecrets", Run: keyService},
		{Name: "FlushedServiceRulesAreNamedAndComeBack", Run: flushedRules},
		{Name: "AKubeletInACrashLoopIsNoReadyNode", Run: crashingKubelet},
	})
}
