package simulation

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
	"clusterctl/provision/host"
)

// backUpNewerDataOnHost creates the ConfigMap newer, which only an automatic backup on cp-1 has.
func (s *site) backUpNewerDataOnHost() {
	_, err := s.api("cp-1").CoreV1().ConfigMaps("default").Create(s.t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "newer"}}, metav1.CreateOptions{})
	must(s.t, err)
	s.Pass(time.Minute)
	_, err = s.Console("cp-1").Run(s.t.Context(), host.Cmd{Args: []string{"systemctl", "start", "etcd-backup.service"}})
	must(s.t, err)
}

func (s *site) requireNewerData(want bool) {
	s.t.Helper()
	if _, err := s.api("cp-1").CoreV1().ConfigMaps("default").Get(s.t.Context(), "newer", metav1.GetOptions{}); (err == nil) != want {
		s.t.Errorf("reading the newer object: error %v", err)
	}
}

func TestLatestDoesNotDiscardANewerBackup(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		s.exits(0, "etcd backup")
		s.backUpNewerDataOnHost()
		changes := s.record(".")
		r := s.exits(3, "etcd restore --from latest --yes", "a backup on cp-1 has newer data (revision ",
			"to restore the newest data: clusterctl etcd restore cluster.yaml --from cp-1:latest",
			"if that data contains the damage that you want to undo, restore the older snapshot: clusterctl etcd restore cluster.yaml --from .clusterctl/sim/backups/etcd-")
		if len(*changes) > 0 {
			t.Errorf("changes: %v", *changes)
		}
		s.exits(0, "etcd restore --from latest --verify-only")
		s.exits(0, "etcd restore --yes --from "+regexp.MustCompile(`\S+/backups/etcd-\S+\.db`).FindString(r.Stderr), "a backup on cp-1 has newer data")
		s.requireNewerData(false)
	})
}

func TestLatestOffersAHostsBackupIfThisMachineHasNone(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1")
		must(s.t, os.RemoveAll(s.stateFile("backups"))) // as in a colleague's clone
		s.backUpNewerDataOnHost()
		s.exits(3, "etcd restore --from latest --yes", "this machine has no snapshot of the cluster, but there is a backup on cp-1", "--from cp-1:latest")
		s.exits(0, "etcd restore --from cp-1:latest --yes")
		s.requireNewerData(true)
	})
}

func TestBackupsListsAllSources(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 cp-2 cp-3")
		must(t, os.RemoveAll(s.stateFile("backups")))
		s.exits(0, "etcd backup")
		s.backUpNewerDataOnHost()
		s.Inflict(history.PowerOff, "cp-3")
		if rows := strings.Split(s.exits(0, "etcd backups", "cannot list the backups on cp-3").Stdout, "\n"); len(rows) < 3 || !strings.Contains(rows[1], " cp-1:etcd-") {
			t.Errorf("the host's backup is not the first: %q", rows)
		}
		var list struct {
			Backups []struct {
				Path, Host      string
				Bytes, Revision int64
			}
		}
		must(t, json.Unmarshal([]byte(s.exits(0, "etcd backups -o json").Stdout), &list))
		if b := list.Backups; len(b) != 2 || b[0].Host != "" || b[1].Host != "cp-1" || b[1].Bytes == 0 || b[1].Revision <= b[0].Revision {
			t.Fatalf("backups %+v", b)
		}
		s.exits(0, "etcd restore --verify-only --from "+list.Backups[1].Path)

		s.Inflict(history.LoseDisk, "cp-2")
		s.exits(0, "etcd backups", "members (cp-1)")
	})
}
