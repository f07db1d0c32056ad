//go:build realclouds

package realclouds

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// ecrImage is in the registry that testdata/aws.yaml maps to startECR's port.
const ecrImage = "123456789012.dkr.ecr.eu-central-1.amazonaws.com/testpod:1"

// startECR serves moto's API to the hosts, and a registry that accepts only the password that moto issues.
func startECR(t *testing.T, s *simulator) {
	t.Helper()
	moto, err := url.Parse(s.url)
	must(t, err)
	mux, images := http.NewServeMux(), registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	mux.Handle("/", httputil.NewSingleHostReverseProxy(moto))
	mux.HandleFunc("/v2/", func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "AWS" || password != "123456789012-auth-token" {
			w.Header().Set("WWW-Authenticate", `Basic realm="ecr"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		images.ServeHTTP(w, r)
	})
	listener, err := net.Listen("tcp", ":5000") // in the test's own network namespace
	must(t, err)
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	pushTestpod(t, images)
}

func pushTestpod(t *testing.T, images http.Handler) {
	t.Helper()
	dir := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-o", dir, "../testpod")
	build.Stderr = t.Output()
	must(t, build.Run())
	var layer bytes.Buffer
	files := tar.NewWriter(&layer)
	must(t, files.AddFS(os.DirFS(dir)))
	must(t, files.Close())
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}, Config: v1.Config{Entrypoint: []string{"/testpod"}},
	})
	must(t, err)
	image, err = mutate.AppendLayers(image, static.NewLayer(layer.Bytes(), types.DockerUncompressedLayer))
	must(t, err)
	config, err := image.RawConfigFile()
	must(t, err)
	manifest, err := image.RawManifest()
	must(t, err)
	upload := func(method, path string, body []byte) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, fmt.Sprintf("/v2/testpod/%s?digest=sha256:%x", path, sha256.Sum256(body)), bytes.NewReader(body))
		r.Header.Set("Content-Type", string(types.DockerManifestSchema2))
		if images.ServeHTTP(w, r); w.Code != http.StatusCreated {
			t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
		}
	}
	upload(http.MethodPost, "blobs/uploads/", layer.Bytes())
	upload(http.MethodPost, "blobs/uploads/", config)
	upload(http.MethodPut, "manifests/1", manifest)
}
