package simulation

import (
	"path/filepath"
	"slices"
	"testing"

	"clusterctl/e2e/history"
	"clusterctl/phases/report/finding"
)

const purge = "etcd backups purge --yes"

func (s *site) requireDeparture(due bool) {
	s.t.Helper()
	codes := []string{finding.Departure}
	s.requireFindings(0, "status", codes, map[bool][]string{true: codes}[due]...)
}

func TestStatusWarnsOfADepartureUntilItIsRevokedOrWaived(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		own, useOwn := s.newKey()
		first, _ := s.newKey()
		second, _ := s.newKey()
		useOwn()
		apply := func(recipients ...string) {
			s.encryptFor(recipients...)
			s.exits(0, "up --yes")
		}
		apply(own, first, second)
		s.requireDeparture(false)
		apply(own, second)
		s.requireDeparture(true)
		apply(own, first, second)
		s.requireDeparture(false)

		apply(own, second)
		s.exits(3, "state waive")
		s.exits(0, revokeKubeconfig)
		s.requireDeparture(true)
		s.exits(0, "state waive --yes")
		s.requireDeparture(false)
		s.exits(0, "history", "state waive")

		// A recipient who is removed during a revocation has seen its new keys.
		if r := s.run(revokeState, &history.Interruption{After: 5}); r.Code != history.Killed {
			t.Fatal(tail(r))
		}
		s.encryptFor(own)
		s.exits(0, revokeState)
		s.requireDeparture(true)
		s.exits(0, revokeState, "clusterctl etcd backups purge cluster.yaml")
		s.requireDeparture(false)
	})
}

func TestPurgeDeletesOnlyTheBackupsThatRevokedKeysOpen(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		s.uploadTo(b)
		s.reach("cp-1")
		s.exits(3, purge)
		backups := func() []string {
			local, err := filepath.Glob(s.stateFile("backups/*.db"))
			must(t, err)
			return append(local, b.objects(`\.db`)...)
		}
		old := backups()

		b.denies.Store(true) // The backup with the new keys stays on this machine.
		s.run(revokeState, nil)
		b.denies.Store(false)
		s.exits(3, purge, "clusterctl etcd backup cluster.yaml")
		s.exits(0, "etcd backup")
		before := backups()
		s.exits(3, "etcd backups purge", filepath.Base(old[0]))
		if !slices.Equal(backups(), before) {
			t.Errorf("without a confirmation, %q remain of %q", backups(), before)
		}

		s.exits(0, purge)
		if left := backups(); slices.ContainsFunc(old, func(name string) bool { return slices.Contains(left, name) }) {
			t.Errorf("%q remain, and %q had the revoked keys", left, old)
		}
		s.exits(0, "etcd restore --yes --from s3://latest")
	})
}
