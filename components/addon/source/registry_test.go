package source_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	ociregistry "github.com/google/go-containerregistry/pkg/registry"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/registry"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// serve starts a server that clients of registries trust, and returns its address. They know no password.
func serve(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	t.Setenv("HELM_CONFIG_HOME", t.TempDir())
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	server := httptest.NewTLSServer(h)
	t.Cleanup(server.Close)
	transport := http.DefaultTransport.(*http.Transport) // theirs is a copy of it
	former := transport.TLSClientConfig
	transport.TLSClientConfig = &tls.Config{RootCAs: server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}
	t.Cleanup(func() { transport.TLSClientConfig = former })
	return server
}

// hub is a registry in this process.
type hub struct {
	*httptest.Server
	damaged string // a part of the paths of which a bit is flipped
}

func newHub(t *testing.T) *hub {
	t.Helper()
	h := &hub{damaged: "nothing"}
	images := ociregistry.New(ociregistry.Logger(log.New(io.Discard, "", 0)))
	h.Server = serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || !strings.Contains(r.URL.Path, h.damaged) {
			images.ServeHTTP(w, r)
			return
		}
		answer := httptest.NewRecorder()
		images.ServeHTTP(answer, r)
		for name, values := range answer.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(answer.Code)
		w.Write(flipped(answer.Body.Bytes()))
	}))
	return h
}

func flipped(data []byte) []byte {
	data = bytes.Clone(data)
	data[len(data)/2] ^= 1
	return data
}

// push puts a chart of one ConfigMap there, and returns what a spec says of it.
func (h *hub) push(t *testing.T, name string) spec.Chart {
	t.Helper()
	dir := folder(t, map[string]string{
		"Chart.yaml":       "{apiVersion: v2, name: app, version: 1.0.0}",
		"templates/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\n",
	})
	loaded, err := loader.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	archive, err := chartutil.Save(loaded, dir)
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(archive)
	if err != nil {
		t.Fatal(err)
	}
	client, err := registry.NewClient()
	if err != nil {
		t.Fatal(err)
	}
	at := h.Listener.Addr().String() + "/charts/app:1.0.0"
	pushed, err := client.Push(data, at)
	if err != nil {
		t.Fatal(err)
	}
	return spec.Chart{Name: "app", Namespace: "default", Chart: "oci://" + at, Digest: pushed.Manifest.Digest}
}

// pull returns the objects of a chart.
func pull(ctx context.Context, cache string, c spec.Chart) (string, error) {
	objects, err := source.Reader{Kubernetes: "v1.37.4", Cache: cache}.Chart(ctx, c)
	if err != nil {
		return "", err
	}
	files := objects[0].(resource.Release).Files
	template, err := source.Reader{}.Rendered("a.yaml", string(files[len(files)-1].Data), "default")
	return template[0].Title(), err
}

func TestAChartOfARegistryIsThatOfItsDigest(t *testing.T) {
	h := newHub(t)
	first := h.push(t, "first")
	second := h.push(t, "second") // the version names this one by now
	for want, c := range map[string]spec.Chart{"first": first, "second": second} {
		if got, err := pull(t.Context(), t.TempDir(), c); err != nil || got != "ConfigMap default/"+want {
			t.Errorf("%s, error %v, want %s", got, err, want)
		}
	}
}

func TestAPulledChartNeedsNoRegistryAgain(t *testing.T) {
	h, cache := newHub(t), t.TempDir()
	c := h.push(t, "a")
	if _, err := pull(t.Context(), cache, c); err != nil {
		t.Fatal(err)
	}
	h.Close()
	if got, err := pull(t.Context(), cache, c); err != nil || got != "ConfigMap default/a" {
		t.Errorf("%s, error %v", got, err)
	}
	if got, err := pull(t.Context(), t.TempDir(), c); err == nil || !strings.Contains(err.Error(), "connection refused") {
		t.Errorf("without a cache: %s, error %v", got, err)
	}
}

func TestADamagedChartIsNeitherUsedNorKept(t *testing.T) {
	h := newHub(t)
	c := h.push(t, "a")
	for _, h.damaged = range []string{"/manifests/", "/blobs/"} {
		cache := t.TempDir()
		if got, err := pull(t.Context(), cache, c); err == nil || !strings.HasSuffix(err.Error(), "mismatched digest") {
			t.Errorf("%s: %s, error %v", h.damaged, got, err)
		}
		if kept, err := os.ReadDir(cache); len(kept) > 0 || err != nil {
			t.Errorf("%s: %v is kept, error %v", h.damaged, kept, err)
		}
	}
}

func TestADamagedCacheIsFilledAgain(t *testing.T) {
	h, cache := newHub(t), t.TempDir()
	c := h.push(t, "a")
	if _, err := pull(t.Context(), cache, c); err != nil {
		t.Fatal(err)
	}
	kept, err := filepath.Glob(cache + "/charts/*")
	if err != nil || len(kept) != 2 {
		t.Fatalf("%v, error %v", kept, err)
	}
	for _, path := range kept {
		good, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, flipped(good), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := pull(t.Context(), cache, c); err != nil || got != "ConfigMap default/a" {
			t.Errorf("%s, error %v", got, err)
		}
		if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, good) {
			t.Errorf("%s is not as it was, error %v", path, err)
		}
	}
}

// elsewhere is a chart of a server that is no registry of this test's.
func elsewhere(s *httptest.Server) spec.Chart {
	at := "oci://" + s.Listener.Addr().String() + "/a:1"
	return spec.Chart{Name: "a", Chart: at, Digest: "sha256:" + strings.Repeat("0", 64)}
}

func TestARegistryThatWantsALoginIsSaid(t *testing.T) {
	s := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("WWW-Authenticate", `Basic realm="registry"`)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	_, err := pull(t.Context(), t.TempDir(), elsewhere(s))
	want := "; log in to the registry: helm registry login " + s.Listener.Addr().String()
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("error %v, want %s", err, want)
	}
}

func TestAPullEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	}))
	if _, err := pull(ctx, t.TempDir(), elsewhere(s)); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
}
