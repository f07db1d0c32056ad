package simulation

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
	"clusterctl/e2e/world"
)

// localSnapshots returns the snapshots in the state directory whose names start with prefix, the oldest first.
func (s *site) localSnapshots(prefix string) []string {
	paths, err := filepath.Glob(s.stateFile("backups/" + prefix + "*.db"))
	must(s.t, err)
	return paths
}

func (s *site) removeSnapshotsAfterUp() {
	for _, path := range s.localSnapshots("up-") {
		must(s.t, os.Remove(path))
	}
}

// changeKubelets applies a change that differs for each n.
func (s *site) changeKubelets(n int) {
	s.t.Helper()
	s.layOut("cp-1")
	s.edit("kubernetes: {", fmt.Sprintf("kubernetes: {kubeletConfig: {maxPods: %d}, ", 50+n))
	s.exits(0, "up --yes")
}

type backupStatus struct {
	NewestBackup         time.Time
	NewestBackupLocation string
	BackupMissing        bool
}

func (s *site) backupStatus() (out backupStatus) {
	must(s.t, json.Unmarshal([]byte(s.exits(0, "status -o json").Stdout), &out))
	return out
}

func TestDefaultClusterSurvivesTheLossOfItsOnlyEtcdHost(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		s.createSecret()
		s.reach("cp-1 w-1")
		if got := s.backupStatus(); got.BackupMissing || got.NewestBackupLocation != s.stateFile("backups") || time.Since(got.NewestBackup) > time.Minute {
			t.Errorf("status reports %+v", got)
		}
		s.Inflict(history.LoseDisk, "cp-1")
		s.exits(1, "doctor", "clusterctl etcd restore cluster.yaml --from latest")
		s.exits(0, "etcd restore --from latest --yes")
		s.requireSecret("cp-1")
	})
}

func TestLocalSnapshotStaysUsableAfterAKeyRotation(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1")
		s.createSecret()
		s.reach("cp-1 w-1")
		s.exits(0, "certs rotate --encryption-key --yes")
		s.Inflict(history.LoseDisk, "cp-1")
		s.exits(0, "etcd restore --from latest --yes")
		s.requireSecret("cp-1")
	})
}

func TestUpPrunesOnlyItsOwnSnapshots(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		s.exits(0, "etcd backup")
		first, manual := s.localSnapshots("up-"), s.localSnapshots("etcd-")
		if s.exits(0, "up --yes"); len(first) != 1 || !slices.Equal(s.localSnapshots("up-"), first) {
			t.Fatalf("snapshots: %q after the installation, %q after a run without changes", first, s.localSnapshots("up-"))
		}
		for n := range 3 {
			s.changeKubelets(n)
		}
		s.exits(0, "etcd backups prune")
		if kept := s.localSnapshots("up-"); len(kept) != 3 || slices.Contains(kept, first[0]) || !slices.Equal(s.localSnapshots("etcd-"), manual) {
			t.Errorf("snapshots: %q", s.localSnapshots(""))
		}
	})
}

func TestLatestDoesNotSilentlyBecomeTheSnapshotAfterUp(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		s.exits(0, "etcd backup")
		s.createSecret()
		s.changeKubelets(0)
		newer := s.localSnapshots("up-")[1]
		s.exits(3, "etcd restore --from latest --yes", "--from "+s.localSnapshots("etcd-")[0], "--from "+newer)
		s.exits(0, "etcd restore --yes --from "+newer)
		s.requireSecret("cp-1")
	})
}

func TestUpSucceedsWithoutItsSnapshot(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.SetConditions(world.Conditions{NoSnapshots: true})
		s.layOut("cp-1")
		s.exits(0, "up --yes", "clusterctl etcd backup cluster.yaml")
		if got := s.backupStatus(); !got.BackupMissing || !got.NewestBackup.IsZero() {
			t.Errorf("status reports %+v", got)
		}

		s.SetConditions(world.Conditions{})
		s.more = "etcd: {backupEvery: never},"
		if s.reach("cp-1"); len(s.localSnapshots("")) > 0 {
			t.Errorf("snapshots: %q", s.localSnapshots(""))
		}
	})
}

func TestImportFailsForObjectsThatAreAboutToVanish(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1")
		deleted := new(metav1.Now())
		s.Store("cp-1", &corev1.Namespace{Name: "shop", DeletionTimestamp: deleted})
		s.Store("cp-1", &corev1.ConfigMap{Namespace: "shop", Name: "settings"})
		s.Store("cp-1", &corev1.ConfigMap{Namespace: "default", Name: "held", DeletionTimestamp: deleted})
		file := filepath.Join(s.dir, "objects.yaml")
		for i, metadata := range []string{"{namespace: shop, name: settings}", "{namespace: default, name: held}"} {
			other := fmt.Sprint("other-", i)
			const configMap = "---\n{apiVersion: v1, kind: ConfigMap, metadata: %s}\n"
			must(t, os.WriteFile(file, fmt.Appendf(nil, configMap+configMap, metadata, "{namespace: default, name: "+other+"}"), 0o600))
			s.exits(1, "etcd import SPEC "+file, "clusterctl etcd import cluster.yaml objects.yaml")
			if _, err := s.api("cp-1").CoreV1().ConfigMaps("default").Get(t.Context(), other, metav1.GetOptions{}); err != nil {
				t.Errorf("the import has stopped at %s: %v", metadata, err)
			}
		}
	})
}
