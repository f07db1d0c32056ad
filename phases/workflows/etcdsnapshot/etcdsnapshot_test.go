package etcdsnapshot

import (
	"crypto/rand"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/backup"
	"clusterctl/phases/model/inputs"
	"clusterctl/pki"
)

func TestLatestBackupIsTheNewestOfThisCluster(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	backups := filepath.Join(o.State.Path(), "backups")
	for name, record := range map[string]*backup.Record{
		"pre-upgrade.db":           nil,
		"moved.db":                 {ClusterUID: "another", Taken: time.Now()},
		"etcd-20270101T120000Z.db": {ClusterUID: stored.ClusterUID(), Taken: time.Now().Add(720 * time.Hour)},
		"etcd-20261201T120000Z.db": {ClusterUID: stored.ClusterUID(), Taken: time.Now().Add(-time.Hour)},
		"etcd-20261201T110000Z.db": {ClusterUID: stored.ClusterUID(), Taken: time.Now().Add(-2 * time.Hour)},
	} {
		workflowtest.WriteSnapshot(t, filepath.Join(backups, name), record)
	}
	if path, err := o.Backups().Locate(backup.Latest); err != nil || filepath.Base(path) != "etcd-20261201T120000Z.db" {
		t.Errorf("%s, %v", path, err)
	}
}

func TestFailedUploadStillPrunesLocalBackups(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	o.Copies, o.State.Sealed.Unencrypted = workflowtest.RefusingBucket{}, true
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	var path string
	for _, days := range []int{40, 35, 10, 0} {
		taken := time.Now().UTC().AddDate(0, 0, -days)
		path = filepath.Join(o.State.Path(), "backups", taken.Format("etcd-20060102T150405Z.db"))
		workflowtest.WriteSnapshot(t, path, &backup.Record{Cluster: "dev", ClusterUID: stored.ClusterUID(), Taken: taken})
	}
	if _, err := o.Backups().Keep(path, new(time.Duration)); !errors.Is(err, workflowtest.ErrNo) {
		t.Errorf("error %v", err)
	}
	if all, err := backup.List(o.State); err != nil || len(all) != 3 || all[0].Path != path {
		t.Errorf("what is left: %+v, %v", all, err)
	}
}

func TestRestoreOmitsAKMSPluginThatTheBackupDoesNotNeed(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	for _, introduce := range []func() error{
		func() error { stored.IntroduceKMS(pki.EncryptionKey{Name: "vault", Socket: "/run/kms"}); return nil },
		func() error { return stored.Introduce(pki.EncryptionKeys, "", time.Now(), rand.Reader) },
	} {
		if err := errors.Join(introduce(), stored.Promote(pki.EncryptionKeys, time.Now()), stored.Drop(pki.EncryptionKeys), stored.Finish(pki.EncryptionKeys)); err != nil {
			t.Fatal(err)
		}
	}
	if err := o.State.SaveSecrets(stored); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]pki.Stage{workflowtest.EncryptedWith(stored.Encryption()[0]): pki.Idle, "k8s:enc:kms:v2:vault:y": pki.Switched} {
		path := workflowtest.WriteDatabase(t, filepath.Join(t.TempDir(), "etcd.db"), map[string]string{"/registry/secrets/shop/db": text})
		turn, err := o.Backups().Keys(backup.Kept{Path: path, Record: &backup.Record{ClusterUID: stored.ClusterUID(), Encryption: []string{"vault"}}})
		keys := stored.Clone()
		if err == nil {
			err = turn.Apply(keys, inputs.Sources{})
		}
		if err != nil || keys.Stage(pki.EncryptionKeys) != want {
			t.Errorf("%s: %q, %v", text, keys.Stage(pki.EncryptionKeys), err)
		}
		if noted := strings.Contains(strings.Join(turn.Notes, "\n"), `cannot check the Secrets that KMS plugin "vault" encrypted`); noted != (want == pki.Switched) {
			t.Errorf("%s: notes %q", text, turn.Notes)
		}
	}
}

func TestBackupWithoutMetadataIsReadWithAPreviousKey(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	former := stored.Encryption()[0]
	for range 2 {
		if err := errors.Join(stored.Introduce(pki.EncryptionKeys, "", time.Now(), rand.Reader), stored.Promote(pki.EncryptionKeys, time.Now()),
			stored.Drop(pki.EncryptionKeys), stored.Finish(pki.EncryptionKeys)); err != nil {
			t.Fatal(err)
		}
	}
	if err := o.State.SaveSecrets(stored); err != nil {
		t.Fatal(err)
	}
	turn, err := o.Backups().Keys(backup.Kept{Path: workflowtest.WriteBareSnapshot(t, t.TempDir(), former)})
	if err != nil || turn.Apply == nil {
		t.Fatalf("nothing changes: %v", err)
	}
	if err := turn.Apply(stored, inputs.Sources{}); err != nil || len(stored.Encryption()) != 2 || stored.Encryption()[1].Name != former.Name {
		t.Errorf("API servers have %d keys, %v", len(stored.Encryption()), err)
	}
}

func TestFailedUploadNamesTheLocalSnapshot(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	o.Copies, o.State.Sealed.Unencrypted = workflowtest.RefusingBucket{}, true
	_, err := Take(t.Context(), o, nil)
	local, _ := backup.List(o.State)
	if !errors.Is(err, workflowtest.ErrNo) || len(local) != 1 || !strings.Contains(err.Error(), "; the snapshot was saved locally as "+local[0].Path) {
		t.Errorf("error %v, local backups %v", err, local)
	}
}
