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
