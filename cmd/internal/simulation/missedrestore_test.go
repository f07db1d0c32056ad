package simulation

import (
	"strings"
	"testing"
)

func TestOutdatedStateDoesNotReplaceARestoredMember(t *testing.T) {
	t.Parallel()
	broken, log := play(t, strings.Fields("found:3 lose-majority:cp-2 repair older-state heal grow replace:cp-2"))
	for _, want := range []string{
		"grow=3 replace:cp-2=3", "Action:remove cp-1, cp-3 from the spec",
		"use the state from after the restore; if there is no copy, update this one from the hosts",
	} {
		if broken != "" || !strings.Contains(log, want) || strings.Contains(log, "replace the host") {
			t.Fatalf("want %q, and no advice to replace a host:\n%s", want, log)
		}
	}
}

func TestOutdatedStateIsRecoveredBeforeARestore(t *testing.T) {
	t.Parallel()
	broken, log := play(t, strings.Fields("found:3 restore older-state lose-disk:cp-2 lose-disk:cp-3"))
	if broken != "" || !strings.Contains(log, "run doctor again for the steps that regain the quorum") || strings.Contains(log, "--from latest") {
		t.Errorf("want a recovery of the state, and then a restore from the surviving member:\n%s", log)
	}
}
