//go:build e2e && soak

package e2e

import (
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"filippo.io/age"

	"clusterctl/components/offsite"
	"clusterctl/e2e/standin/buckettest"
)

func TestControlPlaneIsRestoredFromAnUploadOfTheTimer(t *testing.T) {
	const plane, endpoint = "offsite-cp-1", "10.89.237.1:28334" // this machine, on the hosts' network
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
    backupBucket: {bucket: `+buckettest.Bucket+`, region: us-east-1, endpoint: "http://`+endpoint+`"}
    backupUpload: {accessKeyID: hosts, secretAccessKeyPath: secret}
`, "CLUSTERCTL_AGE_IDENTITY="+key.String(), "AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret")
	must(os.WriteFile(filepath.Join(filepath.Dir(c.spec), "secret"), []byte("secret\n"), 0o600))
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.kubectl(t, "create", "secret", "generic", "kept", "--from-literal=a=1")
	c.sh(t, plane, "systemctl start etcd-backup") // succeeds although the bucket is unreachable
	c.cli(t, "status", c.spec).says(t, "no backup has been uploaded")

	server, err := url.Parse(buckettest.Start(t, "standin/s3"))
	must(err)
	listener, err := net.Listen("tcp", endpoint)
	must(err)
	defer func() { _ = listener.Close() }()
	go func() { _ = http.Serve(listener, httputil.NewSingleHostReverseProxy(server)) }()
	eventually(t, 3*time.Minute, "the timer has uploaded a backup", func(ctx context.Context) error {
		_, err := c.try(ctx, plane, "test -e "+offsite.ReportPath)
		return err
	})
	c.destroy(t, plane)
	c.cli(t, "etcd", "restore", c.spec, "--from", "s3://latest", "--yes").exits(t, 0)
	c.cli(t, "reboot", c.spec, "--yes").exits(t, 0)
	if got := c.kubectl(t, "get", "secret", "kept", "--output", "jsonpath={.data.a}"); got != "MQ==" {
		t.Errorf("the restored Secret has %q", got)
	}
}
