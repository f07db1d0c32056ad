package simulation

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
)

// untilExpiry is longer than certificates and their pre-issued renewals last.
const untilExpiry = 800 * 24 * time.Hour

func (s *site) powerOff(name string) {
	s.Inflict(history.PowerOff, name)
	s.Pass(2 * time.Minute)
}

func (s *site) powerOn(name string) {
	s.Inflict(history.PowerOn, name)
	s.Pass(2 * time.Minute)
}

// requireUnchanged runs a command, and requires its exit code and that it changes no host.
func (s *site) requireUnchanged(code int, command string, says ...string) {
	s.t.Helper()
	changes := s.record(`: (write|.*restart|.*reboot)`)
	if s.exits(code, command, says...); len(*changes) > 0 {
		s.t.Errorf("%s made changes: %q", command, *changes)
	}
}

func TestWorkersChangeWhileAControlPlaneIsDead(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.powerOff("cp-1")
		s.layOut(three + " w-1 w-2")
		s.exits(4, "up --yes")
		_, err := s.api("cp-2").CoreV1().Nodes().Get(t.Context(), "w-2", metav1.GetOptions{})
		must(t, err)
		changes := s.record(`kubelet`)
		if s.exits(4, "replace SPEC w-1 --force --yes"); hostsOf(*changes) != "w-1" {
			t.Errorf("the replacement made the changes %q", *changes)
		}

		changes = s.record(`: write`)
		if s.exits(4, "certs rotate --yes"); hostsOf(*changes) != "cp-2 cp-3 w-1 w-2" {
			t.Errorf("the rotation changed only %s", hostsOf(*changes))
		}

		s.edit("addons: {", "etcd: {quota: 3Gi}, addons: {")
		s.requireUnchanged(4, "up --yes", "--allow-remove cp-1")
		s.layOut(three + " w-1 w-2")
		s.edit(versions[0], versions[1])
		s.requireUnchanged(4, "up --yes", "--allow-remove cp-1")

		s.powerOn("cp-1")
		s.reach(three + " w-1 w-2")
		s.exits(0, "doctor")
	})
}

func TestOnlyAFailureLeadsToTwoMembers(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const two = "cp-2 cp-3 w-1"
		s.layOut(two)
		s.requireUnchanged(3, "up --yes")
		s.reach(three + " w-1")
		s.layOut(two)
		s.requireUnchanged(3, "up --yes")

		s.powerOff("cp-1")
		s.edit("cp-1, ", "")
		s.requireUnchanged(3, "up --yes", "--allow-remove cp-1")
		s.exits(0, "up --yes --allow-remove cp-1")
		s.requireMembers("cp-2 cp-3")
		s.exits(0, "status", "no fault tolerance")
		s.exits(0, "plan --detailed-exitcode")
		s.exits(0, revokeKubeconfig)
		s.reach("cp-2 cp-3 cp-4 w-1")
		s.requireMembers("cp-2 cp-3 cp-4")
	})
}

func TestRevocationEvictsADeadControlPlane(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.powerOff("cp-1")
		leaked := s.keys(state.Sealed{})
		s.exits(0, revokeKubeconfig, "restarts on cp-2", "restarts on cp-3")
		s.requireReplaced(pki.Material(pki.ClusterCA), leaked)
		s.requireReplaced(pki.Material(pki.EtcdCA), leaked)
		s.requireUnchanged(4, "up --yes")

		s.powerOn("cp-1")
		_, disconnect, err := history.Client(t.Context(), s.Console("cp-1"))
		if disconnect(); err == nil {
			t.Error("the API server on cp-1 serves a certificate of the revoked CA")
		}
		s.reach(three + " w-1")
		s.requireMembers(three)
		s.exits(0, "doctor")
	})
}

func TestRevocationOfAllKeysEvictsADeadEtcdHost(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		const layout = "cp-1 etcd-1 etcd-2 etcd-3 w-1"
		s.reach(layout)
		s.powerOff("etcd-1")
		s.exits(0, "certs revoke --leaked control-plane --yes")
		s.powerOn("etcd-1")
		s.reach(layout)
		s.requireMembers("etcd-1 etcd-2 etcd-3")
	})
}

func TestRevocationLocksADeadControlPlaneOutOfDedicatedEtcd(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const layout = three + " etcd-1 etcd-2 etcd-3 w-1"
		s.reach(layout)
		s.powerOff("cp-1")
		s.exits(0, revokeKubeconfig)
		s.powerOn("cp-1")
		_, disconnect, err := history.Client(t.Context(), s.Console("cp-1"))
		if disconnect(); err == nil {
			t.Error("the API server on cp-1 serves a certificate of the revoked CA")
		}
		s.reach(layout)
	})
}

func TestRevocationStopsForAControlPlaneThatDiesDuringIt(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		leaked := s.keys(state.Sealed{})
		if r := s.run(revokeKubeconfig, &history.Interruption{After: 5, Do: func() { s.Inflict(history.PowerOff, "cp-3") }}); r.Code == 0 {
			t.Fatalf("the revocation succeeded without locking out cp-3:\n%s", tail(r))
		}
		s.Pass(2 * time.Minute)
		s.exits(0, revokeKubeconfig)
		s.requireReplaced(pki.Material(pki.EtcdCA), leaked)
	})
}

func TestRetryReplacesTheEtcdCAThatADeadControlPlaneHasReceived(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.powerOff("cp-1")
		s.killRevocationAt(pki.Introduced)
		s.powerOn("cp-1")
		s.killRevocationAt(pki.Dropped)
		s.powerOff("cp-1")
		received := s.keys(state.Sealed{})
		s.exits(0, revokeKubeconfig)
		s.requireReplaced(pki.Material(pki.EtcdCA), received)
	})
}

func TestRestoreEvictsADeadControlPlane(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " w-1")
		s.exits(0, "etcd backup")
		s.powerOff("cp-1")
		s.addSettings("value: lost")
		s.exits(4, "up --yes")
		s.layOut(three + " w-1")
		s.removeSnapshotsAfterUp()
		s.exits(4, restoreLatest, "clusterctl replace cluster.yaml cp-1")
		if _, err := s.api("cp-2").CoreV1().ConfigMaps("default").Get(t.Context(), "settings", metav1.GetOptions{}); err == nil {
			t.Error("an object from after the backup exists")
		}
		s.requireUnchanged(4, "up --yes")

		s.powerOn("cp-1")
		s.exits(0, "replace SPEC cp-1 --yes")
		s.requireMembers(three)
		s.exits(0, "doctor")
	})
}

// expireWithoutAControlPlane returns with cp-1 dead, and the certificates of all hosts expired.
func (s *site) expireWithoutAControlPlane() {
	s.reach(three + " w-1")
	s.powerOff("cp-1")
	s.Pass(untilExpiry)
	requireUnsaid(s.t, s.exits(1, "doctor", "clusterctl certs recover"), "etcd restore")
}

func TestExpiredCertificatesAreRecoveredWithoutADeadControlPlane(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.expireWithoutAControlPlane()
		s.exits(4, "certs recover --yes")
		s.exits(0, "etcd backup")
		s.powerOn("cp-1")
		s.exits(0, "certs recover --yes")
		s.exits(0, "doctor")
	})
}

func TestExpiredMembersAreRenewedBeforeASpareJoins(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.expireWithoutAControlPlane()
		s.layOut("cp-2 cp-3 cp-4 w-1")
		s.exits(0, "certs recover --yes")
		s.requireMembers("cp-2 cp-3 cp-4")
		s.exits(0, "plan --detailed-exitcode")
	})
}

func TestExpiredMembersAreRenewedBeforeAnEviction(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.expireWithoutAControlPlane()
		s.exits(0, revokeKubeconfig)
		s.exits(0, "etcd backup")
	})
}

func TestExpiredMembersAreRenewedBeforeAReplacement(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.expireWithoutAControlPlane()
		s.Inflict(history.Destroy, "cp-1")
		s.Inflict(history.Recreate, "cp-1")
		s.requireUnchanged(3, "replace SPEC cp-1 --yes", "clusterctl certs recover")
		s.exits(1, "certs recover --yes", "clusterctl replace cluster.yaml cp-1")
		s.exits(0, "replace SPEC cp-1 --yes")
		s.requireMembers(three)
		s.exits(0, "doctor")
	})
}
