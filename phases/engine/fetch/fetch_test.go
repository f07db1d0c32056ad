package fetch_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log"
	"log/slog"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/components/bundle/transport"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/engine/fetch"
	"clusterctl/provision/host"
)

// program builds clusterctl-fetch.
func program(t *testing.T) components.Binary {
	t.Helper()
	path := filepath.Join(t.TempDir(), "clusterctl-fetch")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "../../../components/fetch/build/1", "-o", path, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return components.Binary{Version: "v1.1.0", Size: int64(len(data)), SHA256: resource.Sum(data), Open: opener(data)}
}

func opener(data []byte) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil }
}

const kubernetes = "v1.37.4"

// served is a registry with a bundle of these contents.
func served(t *testing.T, contents map[string][]byte) (transport.Place, *httptest.Server) {
	t.Helper()
	m := bundle.Manifest{Schema: bundle.Schema, Kubernetes: kubernetes, OS: "linux", Arch: "amd64", SBOM: bundle.File{Name: "sbom.cdx.json", SHA256: resource.Sum([]byte("{}"))}}
	for name, content := range contents {
		kind := release.Binary
		if strings.HasSuffix(name, "-image") {
			kind = release.Image
		}
		m.Artifacts = append(m.Artifacts, bundle.Artifact{Name: name, Kind: kind, Size: int64(len(content)), SHA256: resource.Sum(content)})
	}
	text, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	b, err := bundle.Receive(t.Context(), t.TempDir(), text, []byte("{}"), func(a bundle.Artifact) (io.ReadCloser, error) { return opener(contents[a.Name])() })
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(registry.New(registry.WithReferrersSupport(true), registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(s.Close)
	at, err := transport.At(transport.Scheme+strings.TrimPrefix(s.URL, "http://")+"/clusterctl/bundle", kubernetes)
	if err == nil {
		_, err = transport.Store(t.Context(), b, at, at.Reference, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return at, s
}

// TestAHostGetsProgramsFromTheRegistry, and over its link what the registry lacks, or all where it does not reach that.
func TestAHostGetsProgramsFromTheRegistry(t *testing.T) {
	large := make([]byte, 33<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large) // it never fails
	contents := map[string][]byte{"kubernetes": large, "pause-image": []byte("an image")}
	at, server := served(t, contents)
	tool := program(t)
	files := []host.File{
		{Path: "/opt/kubernetes", Mode: 0o755, Lazy: true, Size: int64(len(large)), SHA256: resource.Sum(large), Open: opener(large)},
		{Path: "/opt/pause.tar", Mode: 0o644, Lazy: true, Size: 8, SHA256: resource.Sum(contents["pause-image"]), Open: opener(contents["pause-image"])},
		{Path: "/opt/own", Mode: 0o755, Lazy: true, Size: 3, SHA256: resource.Sum([]byte("own")), Open: opener([]byte("own"))},
	}
	for name, want := range map[string]string{"reached": "own", "not reached": "kubernetes pause.tar own"} {
		from := &fetch.Registry{
			Log: slog.New(slog.DiscardHandler), Program: func(string) (components.Binary, error) { return tool, nil },
			Locate: func(ctx context.Context) (fetch.Way, error) {
				out, err := transport.Locate(ctx, at, at.Reference)
				if name != "reached" {
					for sum, blob := range out.Blobs {
						blob.URL = strings.Replace(blob.URL, server.Listener.Addr().String(), "127.0.0.1:1", 1)
						out.Blobs[sum] = blob
					}
				}
				return fetch.Way{Served: out}, err
			},
		}
		m := &machine{dir: t.TempDir()}
		local := slices.Clone(files)
		for i := range local {
			local[i].Path = filepath.Join(m.dir, local[i].Path)
		}
		if err := from.On(m).Put(t.Context(), local...); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(m.sent, " "); got != want {
			t.Errorf("%s: over the link came %s, want %s", name, got, want)
		}
		for _, f := range files {
			data, err := os.ReadFile(filepath.Join(m.dir, f.Path))
			info, _ := os.Stat(filepath.Join(m.dir, f.Path))
			if err != nil || resource.Sum(data) != f.SHA256 || info.Mode().Perm() != f.Mode {
				t.Errorf("%s: %s is not as wanted: %v", name, f.Path, err)
			}
		}
		// In a run, the registry comes before peers, and peers come before further uploads.
		run := newFleet(t, tool, large)
		for i, m := range run.machines {
			run.plan.Peers[i].Host = from.On(m)
		}
		run.must(run.put(0, 0, 1, 2))
		run.expect(map[string]int{"reached": 0, "not reached": 1}[name], "")
	}
}
