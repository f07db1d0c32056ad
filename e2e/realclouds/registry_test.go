//go:build realclouds

package realclouds

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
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

// startRelay serves a registry and the simulator's API to the hosts of a subnet. The repository testpod accepts only the
// password that moto's ECR issues.
func startRelay(t *testing.T, s *simulator, subnet string) (address string, images http.Handler) {
	t.Helper()
	api, err := url.Parse(s.url)
	must(t, err)
	mux, images := http.NewServeMux(), registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	mux.Handle("/", httputil.NewSingleHostReverseProxy(api))
	mux.Handle("/v2/", images)
	mux.HandleFunc("/v2/testpod/", func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "AWS" || password != "123456789012-auth-token" {
			w.Header().Set("WWW-Authenticate", `Basic realm="ecr"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		images.ServeHTTP(w, r)
	})
	listener, err := net.Listen("tcp", ":0") // in the test's own network namespace
	must(t, err)
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	gateway := netip.MustParsePrefix(subnet).Addr().Next()
	return netip.AddrPortFrom(gateway, listener.Addr().(*net.TCPAddr).AddrPort().Port()).String(), images
}

func pushTestpod(t *testing.T, images http.Handler) {
	t.Helper()
	dir := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-o", dir, "../testpod")
	build.Stderr = t.Output()
	must(t, build.Run())
	pushImage(t, images, "testpod", "1", os.DirFS(dir), v1.Config{Entrypoint: []string{"/testpod"}})
}

func pushImage(t *testing.T, images http.Handler, repository, tag string, root fs.FS, process v1.Config) {
	t.Helper()
	var layer bytes.Buffer
	files := tar.NewWriter(&layer)
	must(t, files.AddFS(root))
	must(t, files.Close())
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}, Config: process,
	})
	must(t, err)
	image, err = mutate.AppendLayers(image, static.NewLayer(layer.Bytes(), types.DockerUncompressedLayer))
	must(t, err)
	config, err := image.RawConfigFile()
	must(t, err)
	manifest, err := image.RawManifest()
	must(t, err)
	upload := func(method, path string, body []byte) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, fmt.Sprintf("/v2/%s/%s?digest=sha256:%x", repository, path, sha256.Sum256(body)), bytes.NewReader(body))
		r.Header.Set("Content-Type", string(types.DockerManifestSchema2))
		if images.ServeHTTP(w, r); w.Code != http.StatusCreated {
			t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
		}
	}
	upload(http.MethodPost, "blobs/uploads/", layer.Bytes())
	upload(http.MethodPost, "blobs/uploads/", config)
	upload(http.MethodPut, "manifests/"+tag, manifest)
}
