//go:build soak

package e2e

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"k8s.io/client-go/util/cert"

	"clusterctl/e2e/harness"
)

// startSeaweedFS serves the bucket "backups", which has Object Lock with a default retention. The key of the hosts is
// write-only. If tlsDir is set, the server uses the files s3.crt and s3.key in it.
func startSeaweedFS(t *testing.T, endpoint, tlsDir string) {
	address, port, err := net.SplitHostPort(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	server := harness.NewExternalServer(t)
	server.Run("micromamba", "create", "--quiet", "--yes", "--prefix", "./env", "--channel", "conda-forge", "seaweedfs=4.18")
	server.Write("s3.json", `{"identities": [
		{"name": "operator", "credentials": [{"accessKey": "operator", "secretKey": "secret"}], "actions": ["Admin", "Read", "Write", "List"]},
		{"name": "hosts", "credentials": [{"accessKey": "hosts", "secretKey": "secret"}], "actions": ["Write"]}]}`)
	args := []string{"server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.port=19333", "-volume.port=18080", "-filer.port=18888", "-master.volumeSizeLimitMB=64", "-volume.max=40",
		"-s3", "-s3.ip.bind=" + address, "-s3.port=" + port, "-s3.port.iceberg=0", "-s3.config=s3.json"}
	options := &minio.Options{Creds: credentials.NewStaticV4("operator", "secret", ""), Region: "us-east-1", MaxRetries: 1}
	if tlsDir != "" {
		args = append(args, "-s3.cert.file="+tlsDir+"/s3.crt", "-s3.key.file="+tlsDir+"/s3.key")
		roots, err := cert.NewPool(tlsDir + "/s3.crt")
		if err != nil {
			t.Fatal(err)
		}
		options.Secure, options.Transport = true, &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	}
	server.Start("env/bin/weed", args...)
	client, err := minio.New(endpoint, options)
	if err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, 2*time.Minute, "SeaweedFS creates the bucket", func(ctx context.Context) error {
		return client.MakeBucket(ctx, "backups", minio.MakeBucketOptions{ObjectLocking: true})
	})
	if err := client.SetObjectLockConfig(t.Context(), "backups", new(minio.Governance), new(uint(1)), new(minio.Days)); err != nil {
		t.Fatal(err)
	}
}
