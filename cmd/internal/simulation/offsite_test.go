package simulation

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// uploadTo has the hosts upload. Simulated hosts only report an upload, which fails for the access key "revoked".
func (s *site) uploadTo(b *objectStore) {
	s.encryptState()
	must(s.t, os.WriteFile(filepath.Join(s.dir, "secret"), []byte("made up"), 0o600))
	s.more += "etcd: {backupBucket: " + b.at("backups") + ", backupUpload: {accessKeyID: valid, secretAccessKeyPath: secret}},"
}

func TestUpMakesOffSiteBackupsRestorable(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		s.uploadTo(b)
		s.layOut("cp-1")
		b.denies.Store(true)
		s.exits(1, "up --yes", "the spec is applied, but the off-site backup does not work", "fix the cause, then run: clusterctl up cluster.yaml")
		b.denies.Store(false)
		for _, command := range []string{"status", "doctor"} {
			s.exits(1, command, "no backup has been uploaded", "no copy of the cluster's current keys")
		}
		s.reach("cp-1")
		s.exits(0, "status", "Newest off-site backup")
		uploaded := b.objects(".")
		if s.reach("cp-1"); !slices.Equal(b.objects("."), uploaded) {
			t.Errorf("a run without changes has uploaded more than %q", uploaded)
		}

		s.edit("accessKeyID: valid", "accessKeyID: revoked")
		for range 2 {
			s.exits(1, "up --yes", "cp-1 cannot upload a backup", "check spec.etcd.backupBucket and the credentials in spec.etcd.backupUpload")
		}
		s.reach("cp-1")
		time.Sleep(3 * time.Hour)
		s.exits(1, "status", "the newest off-site backup is 3h")
		s.reach("cp-1")
		s.exits(0, "doctor")

		must(t, os.RemoveAll(s.stateDir()))
		s.exits(0, "etcd restore --yes --from s3://latest")
	})
}

func TestUpgradeAndRotationFailWithTheirUpload(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		s.uploadTo(b)
		s.reach("cp-1")
		b.denies.Store(true)
		s.exits(1, "certs rotate --encryption-key --yes", "the keys are replaced, but the backup that includes them failed")
		s.version = versions[1]
		s.layOut("cp-1")
		changes := s.record("etcd|kube")
		s.exits(1, "upgrade --yes", "cannot copy the snapshot", "to continue with only the local snapshot, add --skip-check offsite-backup")
		if len(*changes) > 0 {
			t.Errorf("changes on hosts: %q", *changes)
		}
		s.exits(0, "upgrade --yes --skip-check offsite-backup", "the snapshot was saved only locally")
	})
}

func TestDownLeavesUploadsRestorable(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		s.more = "state: {unencrypted: true}, etcd: {backupBucket: " + b.at("backups") + "},"
		s.reach("cp-1")
		s.createSecret()
		s.exits(0, "etcd backup") // Like a host's upload, it has no keys.
		const override = "to delete the cluster and its keys anyway: clusterctl down cluster.yaml --abandon-backups"
		s.exits(3, "down --yes", "set spec.state.ageRecipients", override)

		s.encryptState()
		s.more += "etcd: {backupBucket: " + b.at("backups") + "},"
		s.layOut("cp-1")
		s.trust()
		b.denies.Store(true)
		s.exits(3, "down --yes", override)
		s.requireSecret("cp-1")
		b.denies.Store(false)
		s.exits(0, "down --yes")
		if got := b.objects(`\.state\.age$`); len(got) != 1 {
			t.Fatalf("the bucket has %s", strings.Join(b.objects("."), " "))
		}
		s.exits(0, "etcd restore --yes --from s3://latest")
		s.requireSecret("cp-1")
		b.denies.Store(true)
		s.exits(0, "down --yes --abandon-backups")
	})
}
