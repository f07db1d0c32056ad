//go:build soak

package e2e

import (
	"os"
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/components/etcd"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/history"
)

func TestBackupFromAnOutdatedCheckoutRestores(t *testing.T) {
	const plane, endpoint = "outdated-cp-1", "127.0.0.1:18333"
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	startSeaweedFS(t, endpoint, "")
	c := harness.NewCluster(t, "outdated", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: outdated}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {subnet: 10.89.171.0/24}}
  controlPlane: {replicas: 1}
  state: {ageRecipients: [`+key.Recipient().String()+`]}
  etcd:
    backupBucket: {bucket: backups, region: us-east-1, endpoint: "http://`+endpoint+`"}
`, "CLUSTERCTL_AGE_IDENTITY="+key.String(), "AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "create", "secret", "generic", "kept", "--from-literal=a=1")
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
	older := t.TempDir() + "/state"
	if err := history.Copy(older, c.StateDir()); err != nil {
		t.Fatal(err)
	}

	// The colleague's spec has no bucket, so the backups of the rotations stay on that machine and are lost with it.
	text, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	withoutBucket, _, _ := strings.Cut(string(text), "  etcd:\n")
	c.Write(t, withoutBucket)
	packed := c.Shell(t, plane, "cat "+etcd.PackedKeysPath)
	c.CLI(t, "certs", "rotate", c.Spec, "--encryption-key", "--yes").Exits(t, 0)
	c.CLI(t, "certs", "rotate", c.Spec, "--service-account-key", "--yes").Exits(t, 0)
	tokenKey := c.Shell(t, plane, "sha256sum /etc/kubernetes/pki/sa.key")
	c.Write(t, string(text))
	if err := history.Copy(c.StateDir(), older); err != nil {
		t.Fatal(err)
	}

	const nightly = "systemctl start etcd-backup && systemctl start etcd-drill"
	log := c.Shell(t, plane, "echo "+packed+" >"+etcd.PackedKeysPath+"; "+nightly+" || journalctl --unit etcd-drill")
	if !strings.Contains(log, "no backup has a packed state with the key") {
		t.Errorf("the nightly test accepts a key that no packed state has:\n%s", log)
	}
	c.CLI(t, "etcd", "restore", c.Spec, "--from", plane+":latest", "--verify-only").Exits(t, 3).Says(t, "is not in the cluster state or in another backup")
	c.CLI(t, "plan", c.Spec).Exits(t, 5)
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0).Says(t, "lacks the newer service account key and encryption key")
	c.Shell(t, plane, nightly)
	for _, from := range []string{"s3://latest", plane + ":latest"} {
		c.CLI(t, "etcd", "restore", c.Spec, "--from", from, "--verify-only").Exits(t, 0).Says(t, "The backup can be restored", "is taken from")
	}

	c.DestroyHost(t, plane)
	if err := os.RemoveAll(c.StateDir()); err != nil {
		t.Fatal(err)
	}
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "s3://latest", "--yes").Exits(t, 0).Says(t, "no surviving host confirms it")
	if got := c.Kubectl(t, "get", "secret", "kept", "--output=jsonpath={.data.a}"); got != "MQ==" {
		t.Errorf("the restored Secret has %q", got)
	}
	if got := c.Shell(t, plane, "sha256sum /etc/kubernetes/pki/sa.key"); got != tokenKey {
		t.Error("the restore has returned to the previous service account key")
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
