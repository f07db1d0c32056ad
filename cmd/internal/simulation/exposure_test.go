package simulation

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age/armor"

	"clusterctl/e2e/history"
	"clusterctl/provision/host"
	"clusterctl/provision/spec"
)

const encryptOrAllow = "set spec.state.ageRecipients (docs/guides/state.md), or set spec.state.unencrypted: true"

func TestPlainKeysAndSnapshotsStayOutOfBuckets(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		s.more = "state: {s3: " + b.at("state") + "},"
		s.layOut("cp-1")
		s.exits(3, "up --yes", encryptOrAllow)
		s.more = ""
		s.reach("cp-1")

		s.more = "state: {s3: " + b.at("state") + "},"
		s.layOut("cp-1")
		s.exits(3, "state migrate", "the cluster's keys would be stored in s3://states/state/ without encryption", encryptOrAllow)

		s.more = "etcd: {backupBucket: " + b.at("backups") + "},"
		s.layOut("cp-1")
		s.exits(3, "up --yes", "etcd snapshots would be stored in the bucket states without encryption", encryptOrAllow)
		s.exits(3, "etcd backup", encryptOrAllow, "the snapshot was saved locally")
		s.exits(0, "etcd restore --yes --from latest")
		if got := b.objects("."); len(got) > 0 {
			t.Fatalf("the bucket has %q", got)
		}

		s.more += "state: {unencrypted: true},"
		s.layOut("cp-1")
		if s.exits(0, "etcd backup"); len(b.objects(`\.db$`)) == 0 {
			t.Errorf("the bucket has only %q", b.objects("."))
		}
	})
}

// Earlier releases moved a plain state to a bucket without state.unencrypted.
func TestPlainKeysInABucketBlockNoEmergency(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		s.more = "state: {unencrypted: true, s3: " + b.at("state") + "},"
		s.reach(oneNode)
		s.more = "state: {s3: " + b.at("state") + "},"
		s.layOut(oneNode)
		keys, changes := b.get("/state/secrets"), s.record(".")
		for _, command := range []string{"plan", "up --yes", "certs rotate --yes", "certs rotate --certificates-only --yes", "certs rotate --encryption-key --yes"} {
			s.exits(3, command, encryptOrAllow)
		}
		if b.get("/state/secrets") != keys || len(*changes) > 0 {
			t.Fatalf("a refused command has stored keys, or changed %q", *changes)
		}
		s.exits(1, "doctor", encryptOrAllow)
		s.exits(0, "etcd backup")

		_, err := s.Console("cp-1").Run(t.Context(), host.Cmd{Args: []string{"systemctl", "stop", "kube-apiserver.service"}})
		must(t, err)
		for _, command := range []string{"up --yes", "certs recover --yes", "replace SPEC w-1 --force --yes", "certs revoke --leaked state --yes", "etcd backup"} {
			s.exits(0, command)
		}
		s.Inflict(history.PowerOff, "cp-1")
		s.layOut("cp-2 w-1")
		s.exits(0, "etcd restore --yes --from latest", encryptOrAllow)

		mine, useMine := s.newKey()
		useMine()
		s.more = "state: {ageRecipients: [" + mine + "], s3: " + b.at("state") + "},"
		s.layOut("cp-2 w-1")
		s.trust()
		if s.exits(0, "up --yes"); strings.Join(b.objects("secrets"), " ") != "state/secrets.age" {
			t.Errorf("the bucket has %q", b.objects("secrets"))
		}
	})
}

// listPublishedRecipient makes the state look as if an earlier release had encrypted it for the published test key.
func (s *site) listPublishedRecipient(recipients ...string) {
	recipients = append(recipients, spec.PublishedRecipient+" recovery")
	s.encryptFor(recipients...)
	must(s.t, os.WriteFile(s.stateFile("recipients.txt"), []byte(strings.Join(recipients, "\n")+"\n"), 0o600))
	s.trust()
}

// requireNoSSHRecipient inspects the headers of encrypted files. The published test key is the only SSH key of these tests.
func (s *site) requireNoSSHRecipient(pattern string) {
	s.t.Helper()
	paths, _ := filepath.Glob(s.stateFile(pattern))
	if len(paths) == 0 {
		s.t.Fatalf("no file matches %s", pattern)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(s.t, err)
		if text, err = io.ReadAll(armor.NewReader(bytes.NewReader(text))); err != nil || bytes.Contains(text, []byte("-> ssh-ed25519")) {
			s.t.Errorf("%s is encrypted for the published test key, or unreadable: %v", path, err)
		}
	}
}

func TestNothingIsEncryptedForThePublishedKey(t *testing.T) {
	scenarioWithBucket(t, func(t *testing.T, s *site, b *objectStore) {
		mine, useMine := s.newKey()
		useMine()
		s.encryptFor(mine)
		s.reach(oneNode)
		s.listPublishedRecipient(mine)
		const revoke = "finish the revocation: clusterctl certs revoke cluster.yaml --leaked state"
		s.exits(1, "status", revoke)
		s.exits(2, "plan --detailed-exitcode", "removed from "+spec.PublishedRecipient,
			"remove that key from spec.state.ageRecipients; then replace the cluster's keys: clusterctl certs revoke cluster.yaml --leaked state; "+
				"then take a new backup: clusterctl etcd backup cluster.yaml; then delete the older backups, and change the credentials in your Secrets")
		s.exits(0, "etcd backup")
		s.exits(0, "certs rotate --certificates-only --yes")
		s.requireNoSSHRecipient("secrets.age")
		s.exits(1, "status", revoke)

		must(t, os.WriteFile(filepath.Join(s.dir, "secret"), []byte("made up"), 0o600))
		s.more += "etcd: {backupBucket: " + b.at("backups") + ", backupUpload: {accessKeyID: A, secretAccessKeyPath: secret}},"
		s.layOut(oneNode)
		s.exits(0, "up --yes")
		config, err := s.Console("cp-1").Run(t.Context(), host.Cmd{Args: []string{"cat", "/etc/kubernetes/etcd-offsite.json"}})
		if text := string(config.Stdout); err != nil || !strings.Contains(text, mine) || strings.Contains(text, "ssh-") {
			t.Errorf("the uploader's configuration is %s, error %v", text, err)
		}
		s.exits(1, "status", revoke)
		s.exits(0, "certs revoke --leaked state --yes")
		s.exits(0, "status")
		s.requireNoSSHRecipient("secrets.age")
		s.requireNoSSHRecipient("backups/*.age")
	})
}

func TestStateOfOnlyThePublishedKeyOpensButGetsNoNewKeys(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		const replace = "replace it with a public key from age-keygen (docs/guides/state.md)"
		mine, useMine := s.newKey()
		useMine()
		s.encryptFor(mine)
		s.reach(oneNode)
		must(t, os.RemoveAll(s.stateFile("backups"))) // The snapshot after up has keys that were safely encrypted.
		s.listPublishedRecipient(spec.SampleRecipient)
		before, err := os.ReadFile(s.stateFile("secrets.age"))
		must(t, err)
		s.exits(3, "etcd backup", "the snapshot was saved as", replace)
		s.exits(0, "etcd restore --yes --from latest", replace)
		changes := s.record(".")
		for _, command := range []string{"up --yes", "certs rotate --encryption-key --yes", "certs revoke --leaked state --yes"} {
			s.exits(3, command, replace)
		}
		after, err := os.ReadFile(s.stateFile("secrets.age"))
		if packed, _ := filepath.Glob(s.stateFile("backups/*.age")); err != nil || !bytes.Equal(before, after) || len(packed)+len(*changes) > 0 {
			t.Errorf("keys were encrypted (%q), or hosts changed (%q); error %v", packed, *changes, err)
		}
		s.encryptFor(mine)
		s.exits(0, "certs revoke --leaked state --yes")
		s.exits(0, "status")
	})
}
