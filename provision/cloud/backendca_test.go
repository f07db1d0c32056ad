package cloud

import (
	"bytes"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBackendCAPathReachesPulumi(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	k, p, path := exampleCluster(t, "aws"), New(Options{CacheDir: t.TempDir()}), filepath.Join(t.TempDir(), "ca.pem")
	k.cluster.Spec.Spec.Provider.Cloud().BackendCAPath = path
	wantError(t, os.WriteFile(path, []byte("text"), 0o600), "")
	_, err := p.trustEnv(k.kind, k.cluster.Spec)
	wantError(t, err, "contains no PEM certificate")
	wantError(t, os.WriteFile(path, ca, 0o600), "")
	env, err := p.trustEnv(k.kind, k.cluster.Spec)
	if err != nil || len(env) != 1 {
		t.Fatalf("environment %q, error %v", env, err)
	}
	dir, _, _ := strings.Cut(strings.TrimPrefix(env[0], "SSL_CERT_DIR="), ":")
	if got, err := os.ReadFile(filepath.Join(dir, "ca.pem")); err != nil || !bytes.Contains(got, ca) {
		t.Errorf("Pulumi's CA file is %q, error %v", got, err)
	}
}
