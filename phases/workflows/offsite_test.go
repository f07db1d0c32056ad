package workflows

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"clusterctl/e2e/standin/buckettest"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/backup"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/storage/state/bucket"
	"clusterctl/phases/workflows/down"
	"clusterctl/phases/workflows/up"
	"clusterctl/provision/spec"
)

func offSiteWarning(t *testing.T, o session.Session, now time.Time) error {
	return run.Read(t.Context(), o, func(e *engine.Env) error {
		e.Use(e.Cluster.Excluding(e.Cluster.Inventory.Names()...)) // Simulated hosts run no backup timer.
		if _, found := o.Backups().OffSite(t.Context(), e.Clients, now); len(found) > 0 {
			return errors.New(found[0].Text())
		}
		return nil
	})
}

func TestOffSiteCopiesAreEncryptedAndWatched(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "operator")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	o, _, _ := workflowtest.Living(t)
	store, err := bucket.Open(t.Context(), bucket.Place{Endpoint: buckettest.Start(t, workflowtest.Root()+"/e2e/standin/s3"), Region: "us-east-1", Bucket: buckettest.Bucket, Prefix: "dev"})
	must(err)
	o.Copies, o.Getenv = store, os.Getenv
	keys, err := o.Keys()
	must(err)
	identity, err := age.GenerateX25519Identity()
	must(err)
	now := time.Now()
	workflowtest.RequireError(t, offSiteWarning(t, o, now), "yet; for automatic uploads, add bucket credentials to spec.etcd.backupUpload; or run this command daily: clusterctl etcd backup "+o.Spec.Path)

	older, newer := filepath.Join(t.TempDir(), "a.db"), filepath.Join(t.TempDir(), "b.db")
	must(os.WriteFile(older+state.PackedSuffix, []byte("state"), 0o600))
	for path, taken := range map[string]time.Time{older: now.Add(-time.Hour), newer: now} {
		workflowtest.WriteSnapshot(t, path, &backup.Record{Cluster: "dev", ClusterUID: keys.ClusterUID(), Taken: taken})
		_, err := backup.CopyTo(store, path, state.Sealed{Recipients: []age.Recipient{identity.Recipient()}})
		must(err)
	}
	must(offSiteWarning(t, o, now))
	workflowtest.RequireError(t, offSiteWarning(t, o, now.Add(72*time.Hour)), "72h0m0s old")
	if names, err := store.List("b."); err != nil || strings.Join(names, " ") != "b.db.age b.db.json" {
		t.Errorf("objects %q, %v", names, err)
	}

	_, err = o.Backups().Locate("s3://latest")
	workflowtest.RequireError(t, err, "; set CLUSTERCTL_AGE_IDENTITY to an age private key whose public key was in spec.state.ageRecipients when the backup was taken")
	o.State.Sealed.Identities = func() ([]age.Identity, error) { return []age.Identity{identity}, nil }
	path, err := o.Backups().Locate("s3://latest")
	must(err)
	for downloaded, original := range map[string]string{path: newer, path + state.PackedSuffix: older + state.PackedSuffix} {
		got, err := os.ReadFile(downloaded)
		must(err)
		if want, err := os.ReadFile(original); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s differs from %s, %v", downloaded, original, err)
		}
	}

	o.Spec.Spec.Etcd.BackupUpload = &spec.BackupUpload{AccessKeyID: "operator"}
	must(offSiteWarning(t, o, now)) // No host responds, so the bucket decides.
	workflowtest.RequireError(t, offSiteWarning(t, o, now.Add(72*time.Hour)), "; check the upload log: clusterctl ssh "+o.Spec.Path+" cp-1 --root -- journalctl --unit etcd-backup")
	_, err = up.Preview(t.Context(), o, run.Intent{})
	workflowtest.RequireError(t, err, "; create a separate key for uploads")
}

func TestBucketWithoutTheCurrentKeysIsReported(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "operator")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	o, _, _ := workflowtest.Living(t)
	store, err := bucket.Open(t.Context(), bucket.Place{Endpoint: buckettest.Start(t, workflowtest.Root()+"/e2e/standin/s3"), Region: "us-east-1", Bucket: buckettest.Bucket, Prefix: "dev"})
	keys, missing := o.Keys()
	if err := errors.Join(err, missing); err != nil {
		t.Fatal(err)
	}
	o.Copies, o.Spec.Spec.State.AgeRecipients, o.Spec.Spec.Etcd.BackupUpload = store, []string{"age1"}, &spec.BackupUpload{InstanceRole: true}
	expect := func(want string) {
		t.Helper()
		var got []string
		err := run.Read(t.Context(), o, func(e *engine.Env) error {
			e.Use(e.Cluster.Excluding(e.Cluster.Inventory.Names()...))
			_, found := o.Backups().OffSite(t.Context(), e.Clients, time.Now())
			for _, f := range found {
				if strings.Contains(f.Message, "keys") { // Another finding may be about the uploads.
					got = append(got, f.Text())
				}
			}
			return nil
		})
		if text := strings.Join(got, "\n"); err != nil || !strings.Contains(text, want) || want == "" && text != "" {
			t.Errorf("findings %q, error %v; want %q", got, err, want)
		}
	}
	upload := func(turns int) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "a.db")
		workflowtest.WriteSnapshot(t, path, &backup.Record{ClusterUID: keys.ClusterUID(), Taken: time.Now(), Turns: turns})
		if err := os.WriteFile(path+state.PackedSuffix, []byte("state"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := backup.CopyTo(store, path, state.Sealed{Unencrypted: true}); err != nil {
			t.Fatal(err)
		}
	}
	lacks := "no copy of the cluster's current keys, which a restore needs if the state is lost; upload a backup that includes the keys: clusterctl etcd backup " + o.Spec.Path
	expect(lacks)
	upload(keys.Turns() - 1)
	expect(lacks)
	upload(keys.Turns())
	expect("")
	o.Copies = workflowtest.RefusingBucket{}
	expect("cannot check whether the backup bucket has the cluster's current keys")
}

func TestDamagedUploadsDoNotCount(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "operator")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o, _, _ := workflowtest.Living(t)
	store, err := bucket.Open(t.Context(), bucket.Place{Endpoint: buckettest.Start(t, workflowtest.Root()+"/e2e/standin/s3"), Region: "us-east-1", Bucket: buckettest.Bucket, Prefix: "dev"})
	must(err)
	keys, err := o.Keys()
	must(err)
	identity, err := age.GenerateX25519Identity()
	must(err)
	o.Copies, o.Spec.Spec.State.AgeRecipients = store, []string{identity.Recipient().String()}
	o.State.Sealed.Recipients = []age.Recipient{identity.Recipient()}
	o.State.Sealed.Identities = func() ([]age.Identity, error) { return []age.Identity{identity}, nil }
	o.State.AllowUnverified = true
	must(o.State.Sign())
	path, junk := filepath.Join(t.TempDir(), "a.db"), filepath.Join(t.TempDir(), "junk")
	record := &backup.Record{ClusterUID: keys.ClusterUID(), Taken: time.Now(), Turns: keys.Turns()}
	record.Bytes = 100
	workflowtest.WriteSnapshot(t, path, record)
	must(errors.Join(os.WriteFile(junk, []byte("junk"), 0o600), os.WriteFile(path+state.PackedSuffix, []byte("junk"), 0o600)))
	_, err = backup.CopyTo(store, path, o.State.Sealed)
	must(err)
	requireRestorable := func(want bool) {
		t.Helper()
		if got, err := o.Backups().IsRestorable(keys.Turns()); err != nil || got != want {
			t.Errorf("restorable: %t, %v; want %t", got, err, want)
		}
	}

	requireRestorable(false)
	workflowtest.RequireError(t, offSiteWarning(t, o, time.Now()), "a.db.state.age is damaged")
	_, err = o.Backups().ProveKeys(backup.Kept{Path: path})
	workflowtest.RequireError(t, err, "a.db.state.age is damaged")
	must(o.Backups().SaveKeysBesideNewest()) // It replaces the keys.
	requireRestorable(true)
	must(offSiteWarning(t, o, time.Now()))

	must(store.Upload("a.db.age", junk))
	requireRestorable(false)
	workflowtest.RequireError(t, offSiteWarning(t, o, time.Now()), "a.db.age is damaged: it has 4 of 100 bytes; upload a new backup: clusterctl etcd backup "+o.Spec.Path)
	workflowtest.RequireError(t, down.Down(t.Context(), o, down.Options{}), "--abandon-backups")
}
