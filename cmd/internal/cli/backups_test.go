package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLocalBackupsAreListedIfTheBucketFails(t *testing.T) {
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer bucket.Close()
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_PROFILE": "", "AWS_EC2_METADATA_DISABLED": "true"} {
		t.Setenv(name, value)
	}
	const snapshot = "etcd-20261201T000000Z.db"
	dir := t.TempDir()
	spec, backups := filepath.Join(dir, "dev.yaml"), filepath.Join(dir, ".clusterctl", "dev", "backups")
	if err := os.MkdirAll(backups, 0o700); err != nil {
		t.Fatal(err)
	}
	for path, text := range map[string]string{filepath.Join(backups, snapshot): "data", spec: `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {user: root}}
  controlPlane: {hosts: [{name: cp-1, address: 192.0.2.1}]}
  etcd: {backupBucket: {bucket: backups, region: us-east-1, endpoint: "` + bucket.URL + `"}}
`} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if code, out, errOut := runCLI(t, "etcd", "backups", spec); code != 1 || !strings.Contains(out, snapshot) || !strings.Contains(errOut, "s3://backups") {
		t.Errorf("exit code %d, output %q, errors %q", code, out, errOut)
	}
}
