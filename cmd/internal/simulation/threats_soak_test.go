//go:build soak

package simulation

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// removedGuards has, for tests of the threat model, an edit that takes the guard out of the product. The edits of a group
// share one build, so none of them may affect another test of its group.
var removedGuards = map[string]map[string]edit{
	"Signatures": {
		"TestEveryAlteredFieldOfTheStateIsRefused":            {"phases/storage/state/manifest.go", "case s.matches(m, name):", "case true:"},
		"TestAlteredJournalChangesNoPlanAndSuggestsNoCommand": {"phases/storage/state/journal.go", "j.dir.authentic(e).inert()", "e.inert()"},
		"TestWorkerCannotDeclareTheStateOutdated":             {"phases/model/cluster/keys.go", "c.Known().MayHoldEtcd()", "c.Known().Hosts"},
		"TestWorkerCannotOutvoteAControlPlaneInARestore":      {"phases/workflows/restore/packedstate.go", "if planes(agree)+planes(differ) > 0 {", "if false {"},
		"TestStateWithForeignKeysIsRefused":                   {"phases/pipeline/run/survey.go", "case foreign == nil,", "case true,"},
		"TestDivergedStateCannotDeleteAnEncryptionKey":        {"phases/pipeline/run/survey.go", "if len(rewritten) == 0 ||", "if true ||"},
		"TestBackupWritesNoFileOutsideTheState":               {"phases/storage/state/pack.go", "err = all.checkNames()", "_ = all.checkNames()"},
		"TestBucketsRevealNoKeyAndNoSnapshot":                 {"phases/backup/store.go", "path, s.State.Sealed)", "path, state.Sealed{Unencrypted: true})"},
		"TestWorkerAddsNoWordToASuggestedCommand":             {"phases/diagnostics/status/hosts.go", `"systemctl", "start", unit)`, `append([]string{"systemctl", "start"}, strings.Fields(unit)...)...)`},
	},
	"Signers": {
		"TestStateOfAStrangerIsRefused":                             {"phases/storage/state/manifest.go", "!d.Sealed.verifies(message, m.Signatures)", "message == nil"},
		"TestRestoreTellsWhetherARecipientSignedTheBackup":          {"phases/storage/state/pack.go", "d.Sealed.verifies(message, all.Signatures)", "message != nil"},
		"TestOneControlPlaneCannotBlockItsReplacementOrARevocation": {"phases/model/cluster/keys.go", "|| confirming < len(ahead)", "|| confirming >= 0"},
		"TestRestoreRefusesAPackedStateWithAnotherCA":               {"phases/workflows/restore/packedstate.go", "if outvoted(c.Inventory, agree, differ) {", "if false {"},
		"TestHostsHoldOnlyTheKeysOfTheirRole":                       {"components/kubernetes/kubelet.go", "append(login, serving, config, ", `append(login, serving, config, components.Secret(host, components.PKIDir+"/extra.key", n.Secrets.ServiceAccount().KeyPEM.Reveal()), `},
	},
}

func TestThreatTestsFailWithoutTheirGuards(t *testing.T) {
	for group, guards := range removedGuards {
		t.Run(group, func(t *testing.T) {
			binary := mutate(t, slices.Collect(maps.Values(guards)))
			for test := range guards {
				out, err := exec.CommandContext(t.Context(), binary, "-test.run=^"+test+"$").CombinedOutput()
				if t.Logf("%.600s", out); err == nil || !strings.Contains(string(out), "--- FAIL: "+test) {
					t.Errorf("%s passes without its guard", test)
				}
			}
		})
	}
}
