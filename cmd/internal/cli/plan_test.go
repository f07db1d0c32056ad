package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"clusterctl/components/bundle"
	"clusterctl/components/bundle/transport"
	"clusterctl/components/resource"
	"clusterctl/e2e/sim"
)

// tinyBundle has every artifact of a release, each a few bytes long.
func tinyBundle(t *testing.T) *bundle.Bundle {
	t.Helper()
	described, err := sim.WriteBundle(t.TempDir(), "v1.37.4", "amd64")
	noError(t, err)
	m, sbom := described.Manifest, []byte("{}")
	m.SBOM = bundle.File{Name: "sbom.cdx.json", SHA256: resource.Sum(sbom)}
	for i, a := range m.Artifacts {
		m.Artifacts[i].SHA256, m.Artifacts[i].Size = resource.Sum([]byte(a.Name)), int64(len(a.Name))
	}
	text, err := json.Marshal(m)
	noError(t, err)
	b, err := bundle.Receive(t.Context(), t.TempDir(), text, sbom, func(a bundle.Artifact) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(a.Name)), nil
	})
	noError(t, err)
	return b
}

func TestPlanDownloadsOnlyTheBundleManifest(t *testing.T) {
	var mu sync.Mutex
	blobs := map[string]bool{}
	serve := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
			mu.Lock()
			blobs[r.URL.Path] = true
			mu.Unlock()
		}
		serve.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	repository := transport.Scheme + server.Listener.Addr().String() + "/bundle"
	c := newOfflineCluster(t)
	c.edit(fmt.Sprintf("bundle: {registry: %q, digest: sha256:%064d}", repository, 0))
	if _, _, errOut := runCLI(t, "plan", c.path, "-o", "json"); !strings.Contains(errOut, "; build it: clusterctl bundle build --kubernetes v1.37.4; then sign and publish it: clusterctl bundle push "+repository) {
		t.Errorf("stderr: %s", errOut)
	}

	at, err := transport.At(repository, "v1.37.4")
	noError(t, err)
	root, err := transport.Store(t.Context(), tinyBundle(t), at, at.Reference, nil)
	noError(t, err)
	c.edit(fmt.Sprintf("bundle: {registry: %q, digest: %s}", repository, root))
	c.expect("plan SPEC", exitUnreachable, "cp-1")
	if _, err := os.Stat(os.Getenv("CLUSTERCTL_CACHE")); err == nil || len(blobs) != 1 {
		t.Errorf("plan downloaded %d blobs; cache: %v", len(blobs), err)
	}
	c.expect("up SPEC --yes", exitFailed, "fetching the Kubernetes v1.37.4 bundle") // It rejects the fake binaries.
}

func TestFailedPlanWritesMarkdown(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	denies := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	t.Cleanup(denies.Close)
	c := newOfflineCluster(t)
	for _, tt := range []struct {
		fields, argument, want string
		code                   int
	}{
		{fmt.Sprintf("state: {unencrypted: true, s3: {bucket: states, region: us-east-1, endpoint: %q}}", denies.URL), filepath.Dir(c.path), "Access Denied", exitFailed},
		{"wrokers: []", c.path, "wrokers", exitUsage},
		{"", t.TempDir(), "has no spec file", exitUsage},
	} {
		c.edit(tt.fields)
		if out := c.expect("plan -o markdown "+tt.argument, tt.code); !strings.Contains(out, ": not planned\n") || !strings.Contains(out, tt.want) {
			t.Errorf("the comment lacks %q:\n%s", tt.want, out)
		}
	}
}
