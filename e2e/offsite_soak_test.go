//go:build soak

package e2e

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"filippo.io/age"

	"clusterctl/components/offsite"
	"clusterctl/e2e/harness"
)

func TestControlPlaneIsRestoredFromAnUploadOfTheTimer(t *testing.T) {
	const plane, endpoint = "offsite-cp-1", "10.89.237.1:18333" // this machine, on the hosts' network
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	key, err := age.GenerateX25519Identity()
	must(err)
	c := harness.NewCluster(t, "offsite", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: offsite}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {subnet: 10.89.237.0/24}}
  controlPlane: {replicas: 1, virtualIP: 10.89.237.2}
  network: {cni: none}
  state: {ageRecipients: [`+key.Recipient().String()+`]}
  etcd:
    backupEvery: 1m
    backupBucket: {bucket: backups, region: us-east-1, endpoint: "http://`+endpoint+`"}
    backupUpload: {accessKeyID: hosts, secretAccessKeyPath: secret}
`, "CLUSTERCTL_AGE_IDENTITY="+key.String(), "AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret")
	must(os.WriteFile(filepath.Join(filepath.Dir(c.Spec), "secret"), []byte("secret\n"), 0o600))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "create", "secret", "generic", "kept", "--from-literal=a=1")
	c.Shell(t, plane, "systemctl start etcd-backup") // succeeds although the bucket is unreachable
	c.CLI(t, "status", c.Spec).Says(t, "no backup has been uploaded")

	startSeaweedFS(t, endpoint)
	harness.Eventually(t, 3*time.Minute, "the timer has uploaded a backup", func(ctx context.Context) error {
		_, err := c.TryShell(ctx, plane, "test -e "+offsite.ReportPath)
		return err
	})
	c.CLI(t, "status", c.Spec).Says(t, "Newest off-site backup")
	c.CLI(t, "etcd", "backups", c.Spec).Exits(t, 0).Says(t, "s3://backups/")
	c.DestroyHost(t, plane)
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "s3://latest", "--yes").Exits(t, 0)
	c.CLI(t, "reboot", c.Spec, "--yes").Exits(t, 0)
	if got := c.Kubectl(t, "get", "secret", "kept", "--output", "jsonpath={.data.a}"); got != "MQ==" {
		t.Errorf("the restored Secret has %q", got)
	}
}

// startSeaweedFS serves the bucket "backups". The key of the hosts is write-only.
func startSeaweedFS(t *testing.T, endpoint string) {
	address, port, err := net.SplitHostPort(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	server := harness.NewExternalServer(t)
	server.Run("micromamba", "create", "--quiet", "--yes", "--prefix", "./env", "--channel", "conda-forge", "seaweedfs=4.18")
	server.Write("s3.json", `{"identities": [
		{"name": "operator", "credentials": [{"accessKey": "operator", "secretKey": "secret"}], "actions": ["Admin", "Read", "Write", "List"]},
		{"name": "hosts", "credentials": [{"accessKey": "hosts", "secretKey": "secret"}], "actions": ["Write"]}]}`)
	server.Start("env/bin/weed", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.port=19333", "-volume.port=18080", "-filer.port=18888", "-master.volumeSizeLimitMB=64", "-volume.max=40",
		"-s3", "-s3.ip.bind="+address, "-s3.port="+port, "-s3.config=s3.json")
	harness.AwaitPage(t, "http://"+endpoint+"/backups", "<Error>")
	server.Run("sh", "-c", "echo s3.bucket.create -name backups | env/bin/weed shell -master=127.0.0.1:19333 -filer=127.0.0.1:18888")
}
