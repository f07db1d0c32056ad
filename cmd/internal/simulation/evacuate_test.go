package simulation

import (
	"path/filepath"
	"testing"
	"time"

	"clusterctl/e2e/history"
	"clusterctl/provision/host"
)

func TestDepartingEtcdHostLeavesItsBackups(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const all = "cp-1 cp-2 cp-3 w-1"
		saved := func(pattern string) []string {
			paths, _ := filepath.Glob(s.stateFile("backups/etcd-" + pattern))
			return paths
		}
		s.reach(all)
		s.createSecret()
		for _, name := range []string{"cp-2", "cp-2", "cp-3"} {
			_, err := s.Console(name).Run(t.Context(), host.Cmd{Args: []string{"systemctl", "start", "etcd-backup.service"}})
			must(t, err)
			time.Sleep(time.Second)
		}
		if s.reach("cp-1 cp-2 cp-3"); len(saved("*")) > 0 {
			t.Errorf("the removal of a worker has saved %q", saved("*"))
		}
		s.exits(0, "replace SPEC cp-2 --force --yes", "saved an etcd snapshot", "copied the backups of cp-2")
		s.layOut("cp-1")
		s.exits(0, "up --yes --purge", "saved an etcd snapshot", "copied the backups of cp-3")
		if len(saved("*Z.db")) != 2 || len(saved("*-cp-2.db")) != 2 || len(saved("*-cp-3.db")) != 1 {
			t.Fatalf("saved %q", saved("*.db"))
		}
		s.Inflict(history.PowerOff, "cp-1")
		s.layOut("cp-4")
		s.exits(0, "etcd restore --yes --from "+saved("*-cp-2.db")[0])
		s.requireSecret("cp-4")
	})
}
