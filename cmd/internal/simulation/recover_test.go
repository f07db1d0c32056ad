package simulation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components/linux"
	"clusterctl/e2e/history"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

func TestStateRecoveryAfterAMissedRestoreNeedsConfirmation(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		state, older := filepath.Join(s.dir, ".clusterctl"), s.dir+".older"
		s.layOut("cp-1")
		s.exits(0, "up --yes")
		s.exits(0, "etcd backup")
		must(t, history.Copy(older, state))
		s.exits(0, "etcd restore --from latest --yes")
		must(t, history.Copy(state, older))
		s.exits(3, "state recover", "the state is from before a restore")
		s.exits(0, "state recover --yes") // It would be refused if the first run had changed the state.
		s.exits(0, "plan --detailed-exitcode")
		if copies, _ := filepath.Glob(filepath.Join(state, "sim", "outdated-*", "identity.json")); len(copies) != 1 {
			t.Errorf("the copies of the previous identity are %q", copies)
		}
	})
}

func TestStateRecoverySavesTheStateWhateverTheSpecSays(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 cp-2 cp-3 w-1")
		must(t, os.RemoveAll(s.stateDir()))
		s.Inflict(history.PowerOff, "cp-1")
		s.version = "v1.37.0" // There is no such bundle.
		s.layOut("cp-1 cp-2 cp-3 w-1")
		changes := s.record(".")
		if r := s.run("state recover --yes", nil); r.Code == 0 || len(*changes) > 0 || !strings.Contains(r.Stderr, "the state is saved") {
			t.Fatalf("exit code %d, changes %q:\n%s", r.Code, *changes, tail(r))
		}
		s.exits(0, "etcd backup")
		s.Inflict(history.PowerOn, "cp-1")
		s.Pass(time.Minute)
		s.version = versions[0]
		s.layOut("cp-1 cp-2 cp-3 w-1")
		s.exits(1, "doctor", "Next steps 1. finish the recovery: clusterctl state recover cluster.yaml")
		changes = s.record("start|write")
		s.exits(3, "certs rotate --ca etcd --rollback --yes", "the previous key is lost, so the rotation cannot be undone; finish the recovery: clusterctl state recover")
		if len(*changes) > 0 {
			t.Errorf("the refused rollback has made changes: %q", *changes)
		}
		s.exits(0, "state recover --yes")
		s.exits(0, "plan --detailed-exitcode")
		if lost := s.keys(state.Sealed{}).LostAuthorities(); len(lost) > 0 {
			t.Errorf("the lost CAs are still trusted: %v", lost)
		}
	})
}

func TestStateRecoveryRefusesThePublishedRecipient(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		must(t, os.RemoveAll(s.stateDir()))
		s.more = "state: {ageRecipients: [" + spec.PublishedRecipient + "]},"
		s.layOut("cp-1")
		s.exits(3, "state recover --yes", "private key is published")
		if _, err := os.Stat(s.stateDir()); err == nil {
			t.Error("the keys were saved")
		}
	})
}

func TestStateRecoveryNamesHostsOutsideTheSpec(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		must(t, os.RemoveAll(s.stateDir()))
		s.layOut("cp-2")
		s.exits(3, "state recover --yes", "list the cluster's current control-plane hosts in the spec")
		s.layOut("cp-1")
		s.overwrite("cp-1", linux.RemovedHostsPath, []byte("["))
		s.exits(0, "state recover --yes", "the list of removed hosts on cp-1 is damaged", "keep removed control-plane and etcd hosts off, or erase them")
	})
}

func TestRecoveredStateKnowsTheRemovedHostsThatWereNotCleanedUp(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 cp-2 cp-3")
		s.Inflict(history.PowerOff, "cp-3")
		s.reach("cp-1 cp-2 cp-4")
		must(t, os.RemoveAll(s.stateDir()))
		s.exits(0, "state recover --yes")
		id, _, err := s.state().Identity()
		if must(t, err); len(id.Uncleaned) != 1 || id.Uncleaned[0].Name != "cp-3" {
			t.Errorf("the recovered state lists %+v", id.Uncleaned)
		}
	})
}

func TestInterruptedKeyRollbackStillPauses(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const rollback = "certs rotate --service-account-key --rollback --yes"
		s.reach("cp-1")
		s.exits(0, "certs rotate --service-account-key --yes")
		if r := s.run(rollback, &history.Interruption{After: 3}); r.Code != history.Killed {
			t.Fatal(tail(r))
		}
		s.exits(0, rollback, "the rollback is paused")
		s.Pass(2 * time.Hour)
		s.exits(0, rollback, "any tokens that the new key has signed will stop working")
		s.exits(3, rollback, "no rotation is in progress")
	})
}

func TestStateIsNotRecoveredWithoutTheMemberThatHasTheData(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 cp-2 cp-3")
		s.Inflict(history.LoseDisk, "cp-1")
		s.Inflict(history.LoseDisk, "cp-3")
		must(t, os.RemoveAll(s.stateDir()))
		s.layOut("cp-1")
		s.exits(5, "state recover --yes", "that may have it (cp-2, cp-3)", "list those hosts in the spec, even if they are lost, and recover the state again")
		s.layOut("cp-1 cp-2 cp-3")
		s.exits(3, "state recover --yes", "the state is saved", "--from members")
	})
}

func TestAnUnreachableHostDoesNotHideAnUnlistedMember(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const all = "cp-1 cp-2 cp-3 cp-4 cp-5"
		s.reach(all)
		s.Inflict(history.LoseDisk, "cp-1")
		for _, name := range strings.Fields(all)[1:] {
			s.Inflict(history.PowerOff, name)
		}
		must(t, os.RemoveAll(s.stateDir()))
		s.layOut("cp-1 cp-2 cp-3")
		s.exits(5, "state recover --yes", "that may have it (cp-4, cp-5)")
		s.layOut(all) // The advice works although these hosts are lost.
		s.exits(4, "state recover --yes", "the state is saved")
	})
}

func TestStateIsNotRecoveredWithoutTheDedicatedMemberThatHasTheData(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const all = "cp-1 etcd-1 etcd-2 etcd-3"
		s.reach(all)
		s.Inflict(history.LoseDisk, "etcd-1")
		s.Inflict(history.LoseDisk, "etcd-3")
		must(t, os.RemoveAll(s.stateDir()))
		s.layOut("cp-1 etcd-1")
		s.exits(5, "state recover --yes", "(etcd-2, etcd-3)")
		s.layOut("cp-1 etcd-4")
		s.exits(5, "state recover --yes", "(etcd-1, etcd-2, etcd-3)")
		s.layOut(all)
		s.exits(3, "state recover --yes", "--from members")
	})
}

func TestStateIsNotRecoveredWithoutTheOnlyDedicatedMember(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 etcd-1")
		must(t, os.RemoveAll(s.stateDir()))
		s.layOut("cp-1 etcd-2")
		s.exits(5, "state recover --yes", s.Address("etcd-1").String())
		s.layOut("cp-1 etcd-1")
		s.exits(0, "state recover --yes")
	})
}
