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

func TestReplaceRepairsTwoMembersWithDataFromBeforeARestore(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		const members = "cp-1 cp-2 cp-3 cp-4 cp-5"
		s.reach(members)
		s.exits(0, "etcd backup")
		s.exits(0, "etcd restore --from latest --yes")
		s.RevertEtcdData("cp-4")
		s.RevertEtcdData("cp-5")
		s.exits(1, "doctor", "clusterctl replace cluster.yaml cp-4")
		s.exits(3, "replace SPEC cp-1 --force --yes", `the "identity" check failed on cp-4, cp-5`)
		s.exits(0, "replace SPEC cp-4 --yes", "it has the data of another etcd cluster")
		s.requireMembers(members)
		s.exits(0, "doctor")
	})
}
