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
	c := newCluster(t, "offsite", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: offsite}
spec:
  kubernetes: {version: `+kubernetesVersion+`}
  provider: {local: {subnet: 10.89.237.0/24}}
  controlPlane: {replicas: 1, virtualIP: 10.89.237.2}
  network: {cni: none}
  state: {ageRecipients: [`+key.Recipient().String()+`]}
  etcd:
    backupEvery: 1m
    backupBucket: {bucket: backups, region: us-east-1, endpoint: "http://`+endpoint+`"}
    backupUpload: {accessKeyID: hosts, secretAccessKeyPath: secret}
`, "CLUSTERCTL_AGE_IDENTITY="+key.String(), "AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret")
	must(os.WriteFile(filepath.Join(filepath.Dir(c.spec), "secret"), []byte("secret\n"), 0o600))
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.kubectl(t, "create", "secret", "generic", "kept", "--from-literal=a=1")
	c.sh(t, plane, "systemctl start etcd-backup") // succeeds although the bucket is unreachable
	c.cli(t, "status", c.spec).says(t, "no backup has been uploaded")

	startSeaweedFS(t, endpoint)
	eventually(t, 3*time.Minute, "the timer has uploaded a backup", func(ctx context.Context) error {
		_, err := c.try(ctx, plane, "test -e "+offsite.ReportPath)
		return err
	})
	c.cli(t, "status", c.spec).says(t, "Newest off-site backup")
	c.cli(t, "etcd", "backups", c.spec).exits(t, 0).says(t, "s3://backups/")
	c.destroy(t, plane)
	c.cli(t, "etcd", "restore", c.spec, "--from", "s3://latest", "--yes").exits(t, 0)
	c.cli(t, "reboot", c.spec, "--yes").exits(t, 0)
	if got := c.kubectl(t, "get", "secret", "kept", "--output", "jsonpath={.data.a}"); got != "MQ==" {
		t.Errorf("the restored Secret has %q", got)
	}
}

// startSeaweedFS serves the bucket "backups". The key of the hosts is write-only.
func startSeaweedFS(t *testing.T, endpoint string) {
	address, port, err := net.SplitHostPort(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	server := externalServer{t, t.TempDir()}
	server.run("micromamba", "create", "--quiet", "--yes", "--prefix", "./env", "--channel", "conda-forge", "seaweedfs=4.18")
	server.write("s3.json", `{"identities": [
		{"name": "operator", "credentials": [{"accessKey": "operator", "secretKey": "secret"}], "actions": ["Admin", "Read", "Write", "List"]},
		{"name": "hosts", "credentials": [{"accessKey": "hosts", "secretKey": "secret"}], "actions": ["Write"]}]}`)
	server.start("env/bin/weed", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.port=19333", "-volume.port=18080", "-filer.port=18888", "-master.volumeSizeLimitMB=64", "-volume.max=40",
		"-s3", "-s3.ip.bind="+address, "-s3.port="+port, "-s3.config=s3.json")
	awaitPage(t, "http://"+endpoint+"/backups", "<Error>")
	server.run("sh", "-c", "echo s3.bucket.create -name backups | env/bin/weed shell -master=127.0.0.1:19333 -filer=127.0.0.1:18888")
}
