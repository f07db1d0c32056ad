package simulation

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/history"
	"clusterctl/e2e/world"
	"clusterctl/provision"
	"clusterctl/provision/host/sshkey"
)

const revokeState = "certs revoke --leaked state --yes"

func (s *site) loginKey() string {
	key, err := sshkey.Public(provision.LoginKeyPath(s.state().Path()))
	must(s.t, err)
	return key
}

// reachWithGeneratedKey creates a cluster whose hosts accept only a key in the state, as those of a cloud do.
func (s *site) reachWithGeneratedKey(layout string) {
	path := provision.LoginKeyPath(s.state().Path())
	_, err := sshkey.Make(path, "clusterctl")
	must(s.t, err)
	for name := range strings.FieldsSeq(layout) {
		s.Write(name, world.AuthorizedKeys, s.loginKey(), 0)
	}
	s.login += ", keyPath: " + path
	s.reach(layout)
}

// requireOnlyNewKey requires that the hosts and the state have one key, which is not the leaked one.
func (s *site) requireOnlyNewKey(layout, leaked string) {
	s.t.Helper()
	for name := range strings.FieldsSeq(layout) {
		if got := s.Read(name, world.AuthorizedKeys); got != s.loginKey() || got == leaked {
			s.t.Errorf("%s accepts %q; the leaked key is %s, and the state has %s", name, got, leaked, s.loginKey())
		}
	}
	if revoked, err := sshkey.Revoked(provision.LoginKeyPath(s.state().Path())); err != nil || len(revoked) > 0 {
		s.t.Errorf("the state keeps %v, error %v", revoked, err)
	}
}

func TestRevokingTheStateReplacesTheSSHKeyFirst(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const layout = "cp-1 w-1"
		s.reachWithGeneratedKey(layout)
		leaked := s.loginKey()
		s.exits(3, "certs revoke --leaked state", "replace SSH key")
		if s.loginKey() != leaked {
			t.Fatal("the key was replaced without a confirmation")
		}
		changes := s.record(`remove an authorized key|write /etc/kubernetes/`)
		s.exits(0, revokeState, "all hosts refuse the previous SSH key", "in userData", "their SSH login", "clusterctl etcd backups purge", "replace its recipient", "replace any host")
		if first := strings.Join((*changes)[:2], " "); strings.Contains(first, "write") {
			t.Errorf("a host got new keys while the leaked SSH key worked: %s", first)
		}
		s.requireOnlyNewKey(layout, leaked)
		s.exits(0, "status")
	})
}

func TestRevocationFailsWhileAHostMayAcceptTheLeakedSSHKey(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const layout = "cp-1 w-1"
		s.reachWithGeneratedKey(layout)
		leaked := s.loginKey()
		s.Inflict(history.PowerOff, "w-1")
		s.Pass(2 * time.Minute)
		s.exits(1, revokeState, "the leaked SSH key may still be accepted by w-1", "repair these hosts, or remove them from the spec")
		if s.Read("cp-1", world.AuthorizedKeys) != s.loginKey() {
			t.Error("cp-1 waits for the worker")
		}
		s.Inflict(history.PowerOn, "w-1")
		s.Pass(time.Minute)
		s.exits(2, "plan --detailed-exitcode", "replace SSH key")
		s.exits(0, "up --yes")
		s.requireOnlyNewKey(layout, leaked)
		s.exits(1, "status", "finish the revocation")
	})
}

func TestKilledRevocationsLockNobodyOut(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const layout = "cp-1 w-1"
		s.reachWithGeneratedKey(layout)
		leaked := s.loginKey()
		for after := 1; after <= 5; after++ { // Each host needs two steps.
			if r := s.run(revokeState, &history.Interruption{After: after}); r.Code != history.Killed {
				t.Fatalf("exit code %d in the run that would be killed at step %d:\n%s", r.Code, after, tail(r))
			}
			s.exits(2, "plan --detailed-exitcode")
		}
		s.exits(0, revokeState)
		s.requireOnlyNewKey(layout, leaked)
	})
}

func TestUnsignedKeyFilesAuthorizeNoKey(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.encryptState()
		own, path := filepath.Join(t.TempDir(), "key"), provision.LoginKeyPath(s.state().Path())
		private, err := sshkey.Make(own, "operator")
		must(t, err)
		public, err := sshkey.Public(own)
		must(t, err)
		s.Write("cp-1", world.AuthorizedKeys, public, 0)
		s.login += ", keyPath: " + own
		s.reach("cp-1")

		_, err = sshkey.Make(path, "stranger")
		must(t, errors.Join(err, os.Symlink(own, path+".revoked-0"), os.WriteFile(path+".revoked-1", private, 0o600)))
		s.edit("kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 50}, ")
		s.exits(0, "up --yes")

		must(t, errors.Join(os.Remove(path), os.Remove(path+".revoked-1"), os.Symlink(own, path)))
		s.exits(1, revokeState, "is not a regular file", "put the generated key itself there, or delete the file if the cluster has none")
		if got := s.Read("cp-1", world.AuthorizedKeys); got != public {
			t.Errorf("the host accepts %q, want only the operator's key", got)
		}
	})
}
