package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/history"
)

func TestRebootRefusesWhileAPeerIsUnreachable(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1 w-2")
		s.Inflict(history.PowerOff, "cp-1")
		s.Pass(time.Minute)
		requireUnsaid(t, s.exits(4, "reboot SPEC cp-2 --yes", "cannot safely reboot cp-2 while cp-1 is unreachable"), "waiting")
		s.exits(0, "reboot SPEC w-1 --yes")
	})
}

func TestRebootContinuesWithoutDeadHosts(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1 w-2 w-3")
		s.Inflict(history.PowerOff, "w-1")
		s.requireRebooted(0, "reboot SPEC w-2 --yes", "w-2") // Its Node is still Ready.
		s.Pass(2 * time.Minute)
		s.requireRebooted(0, "reboot SPEC w-2 w-3 --yes", "w-2 w-3")
		s.requireRebooted(4, "reboot SPEC w-1 --yes", "")
		s.requireRebooted(4, "reboot SPEC --yes", three+" w-2 w-3")
		s.Inflict(history.PowerOff, "cp-1")
		s.Pass(2 * time.Minute)
		s.requireRebooted(4, "reboot SPEC --yes", "w-2 w-3")
	})
}

// requireRebooted runs a command, and requires its exit code and the hosts that it reboots.
func (s *site) requireRebooted(code int, command, want string) {
	s.t.Helper()
	changes := s.record(`reboot`)
	s.exits(code, command)
	if got := hostsOf(*changes); got != want {
		s.t.Errorf("%s rebooted %q, want %q: %q", command, got, want, *changes)
	}
}

// hostsOf returns the sorted names of the hosts in recorded changes.
func hostsOf(changes []string) string {
	var names []string
	for _, change := range changes {
		name, _, _ := strings.Cut(change, ":")
		names = append(names, name)
	}
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), " ")
}

func TestRotationDoesNotReportUninspectedResourcesAsChanges(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.Inflict(history.PowerOff, "cp-1")
		s.Pass(time.Minute)
		requireUnsaid(t, s.exits(4, "certs rotate SPEC --yes", "cp-1"), "other changes")
	})
}

func TestUpgradePlanChecksBudgetsWhileAControlPlaneIsUnreachable(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.Inflict(history.PowerOff, "cp-1")
		s.Pass(time.Minute)
		s.edit(versions[0], versions[1])
		requireUnsaid(t, s.exits(4, "upgrade plan SPEC", "cp-1"), "cannot check deprecated APIs")
	})
}

func TestReplacementOfAnEtcdHostDeletesNoContainers(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 etcd-1 etcd-2 etcd-3 w-1")
		requireUnsaid(t, s.exits(0, "replace SPEC etcd-2 --force --yes"), "containers")
	})
}

func TestPlanDoesNotCordonASkippedWorker(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		s.Inflict(history.Partition, "w-1")
		s.Pass(time.Minute)
		s.edit(versions[0], versions[1])
		requireUnsaid(t, s.exits(4, "up --yes", "note: this run skips w-1", "w-1 was skipped"), "will only be cordoned")
	})
}

func TestKeyRotationRefusesWhileARemovedHostServes(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		removeWhileOff(s)
		s.Inflict(history.PowerOn, "cp-1")
		s.Pass(time.Minute)
		s.exits(3, "certs rotate SPEC --encryption-key --yes", "is serving this cluster, but its host is not in the spec", "--allow-remove cp-1")
	})
}

func TestReplaceRefusesUntilAnEarlierReplacementHasFinished(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.run("replace SPEC cp-3 --force --yes", &history.Interruption{After: 25})
		s.exits(3, "replace SPEC cp-1 --force --yes", "cannot replace a working etcd member before cp-3 has joined", "finish adding that member: clusterctl up")
		s.exits(0, "up --yes")
		s.exits(0, "replace SPEC cp-1 --force --yes")
	})
}

func TestRevocationLocksOutARemovedControlPlane(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		removeWhileOff(s)
		s.exits(0, "certs revoke SPEC --leaked kubeconfig --yes", "would accept the leaked credential: cp-1", "also replaces the etcd CA")
		s.Inflict(history.PowerOn, "cp-1")
		s.Pass(time.Minute)
		_, disconnect, err := history.Client(t.Context(), s.Console("cp-1"))
		if disconnect(); err == nil {
			t.Error("the API server on cp-1 serves a certificate of the revoked CA")
		}
	})
}

func TestRevocationLocksOutARemovedControlPlaneThatIsRunning(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		removeWhileOff(s)
		s.Inflict(history.PowerOn, "cp-1")
		s.Pass(time.Minute)
		s.exits(0, "certs revoke SPEC --leaked kubeconfig --yes", "also replaces the etcd CA", "is serving this cluster, but its host is not in the spec",
			"may have lost access to the API: kube-system/coredns-")
		_, disconnect, err := history.Client(t.Context(), s.Console("cp-1"))
		if disconnect(); err == nil {
			t.Error("the API server on cp-1 serves a certificate of the revoked CA")
		}
		s.exits(0, "up SPEC --allow-remove cp-1 --yes")
	})
}

func TestRevocationFailsWhileAnUnknownAPIServerAcceptsTheCredential(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		removeWhileOff(s)
		id, _, err := s.state().Identity()
		must(t, err)
		id.Uncleaned = nil // The first releases did not record removed hosts.
		must(t, s.state().SaveIdentity(id))
		s.Inflict(history.PowerOn, "cp-1")
		s.Pass(time.Minute)
		s.exits(1, "certs revoke SPEC --leaked kubeconfig --yes", "still accepts the leaked credential", "shut down that machine")
		s.Inflict(history.PowerOff, "cp-1")
		s.Pass(time.Minute)
		s.exits(0, "certs revoke SPEC --leaked kubeconfig --yes")
	})
}

func TestRefusedRevocationSaysThatItHasNotStarted(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.Inflict(history.LoseLogin, "cp-1")
		s.Pass(time.Minute)
		requireUnsaid(t, s.exits(4, "certs revoke SPEC --leaked kubeconfig --yes",
			"the revocation has not started, so the leaked credential still works; to try again: clusterctl certs revoke cluster.yaml --leaked kubeconfig"), "has not finished")
	})
}

func removeWhileOff(s *site) {
	s.reach(three + " w-1")
	s.Inflict(history.PowerOff, "cp-1")
	s.Pass(time.Minute)
	s.reach("cp-2 w-1")
}

func TestEmptyPlanNamesUnhealthyHosts(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		requireUnsaid(t, s.exits(0, "plan"), "not healthy")
		s.Inflict(history.Partition, "w-2")
		s.Pass(2 * time.Minute)
		s.exits(0, "plan --detailed-exitcode", "No changes",
			"these hosts match the spec, but are not healthy: w-2 (the node is NotReady and reaches no API server); to find the cause: clusterctl doctor cluster.yaml")
	})
}
