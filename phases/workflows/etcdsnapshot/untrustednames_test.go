package etcdsnapshot

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"

	"clusterctl/components/bundle"
	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/backup"
	"clusterctl/phases/diagnostics/supportbundle"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/redact"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
)

// sealFor encrypts a value as anyone can who knows a recipient.
func sealFor(t *testing.T, key *age.X25519Identity, value any) []byte {
	var out bytes.Buffer
	text := armor.NewWriter(&out)
	w, err := age.Encrypt(text, key.Recipient())
	workflowtest.NoError(t, err)
	workflowtest.NoError(t, json.NewEncoder(w).Encode(value))
	workflowtest.NoError(t, w.Close())
	workflowtest.NoError(t, text.Close())
	return out.Bytes()
}

// anyObjects is a bucket that accepts every name.
type anyObjects struct {
	backup.Copies
	objects map[string][]byte
}

func (anyObjects) String() string { return "s3://backups/" }

func (b anyObjects) List(string) ([]string, error) { return slices.Sorted(maps.Keys(b.objects)), nil }

func (b anyObjects) Read(name string) ([]byte, string, error) { return b.objects[name], "1", nil }

func (b anyObjects) Download(name, path string) error {
	return os.WriteFile(path, b.objects[name], 0o600)
}

// pathLike returns a name of up to five elements, so that it cannot climb out of the test's own directory.
func pathLike(random *rand.Rand, top string) string {
	parts := []string{"..", "..", "..", "..", ".", "", "link", "marker", "ssh", "backups", `..\..`, "%2e%2e", "a b", "~", "\n"}
	var name []string
	for range random.IntN(5) {
		name = append(name, parts[random.IntN(len(parts))])
	}
	if out := strings.Join(append(name, "marker"), "/"); out[0] != '/' {
		return out
	}
	return top + "/absolute"
}

func TestUntrustedNamesStayInsideTheirDirectories(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	stored, err := o.Keys()
	workflowtest.NoError(t, err)
	keys, err := stored.Encode()
	workflowtest.NoError(t, err)
	key, err := age.GenerateX25519Identity()
	workflowtest.NoError(t, err)
	sealed := state.Sealed{Identities: func() ([]age.Identity, error) { return []age.Identity{key}, nil }}
	record, err := json.Marshal(backup.Record{Cluster: "dev"})
	workflowtest.NoError(t, err)
	var env *engine.Env
	workflowtest.NoError(t, run.Read(t.Context(), o, func(e *engine.Env) error { env = e; return nil }))

	// Each source gets a name, and returns the directory that it may write to. Whether it refuses the name does not matter.
	sources := map[string]func(dir *state.Dir, name string) string{
		"file of a packed state": func(dir *state.Dir, name string) string {
			_ = dir.Unpack(sealFor(t, key, map[string]any{"secrets": json.RawMessage(keys), "files": map[string]any{name: 1}}))
			return dir.Path()
		},
		"SSH key of a packed state": func(dir *state.Dir, name string) string {
			_ = dir.Unpack(sealFor(t, key, map[string]any{"secrets": json.RawMessage(keys), "ssh": map[string][]byte{name: nil}}))
			return dir.Path()
		},
		"object in a bucket": func(dir *state.Dir, name string) string {
			objects := anyObjects{objects: map[string][]byte{name: nil, name + ".db": nil, name + ".db.json": record, name + ".db" + state.PackedSuffix: nil}}
			for _, from := range []string{"s3://latest", objects.String() + name} {
				_, _ = backup.Store{Spec: o.Spec, State: dir, Copies: objects}.Locate(from)
			}
			return filepath.Join(dir.Path(), "backups")
		},
		"backup on a host": func(dir *state.Dir, name string) string {
			for hostName, file := range map[string]string{workflowtest.CP: name, name: "etcd-20261201T110000Z.db"} {
				h := hosttest.NewFake(hostName)
				h.Handle(func(context.Context, host.Cmd) (host.Result, error) {
					return host.Result{Stdout: []byte(file + " a 1\n")}, nil
				}, "sh")
				h.Handle(func(context.Context, host.Cmd) (host.Result, error) { return host.Result{}, nil }, "cat")
				_, _ = backup.Fetch(t.Context(), env.Clients, dir, h, backup.Latest)
			}
			return filepath.Join(dir.Path(), "backups")
		},
		"manifest of a bundle": func(dir *state.Dir, name string) string {
			store, empty := filepath.Join(dir.Path(), "bundles"), fmt.Sprintf("%x", sha256.Sum256(nil))
			for field := range 5 {
				v := []string{"v1.37.4", "amd64", "sbom.cdx.json", "etcd", empty}
				v[field] = name
				manifest, err := json.Marshal(bundle.Manifest{Schema: bundle.Schema, Kubernetes: v[0], OS: "linux", Arch: v[1], SBOM: bundle.File{Name: v[2], SHA256: empty},
					Artifacts: []bundle.Artifact{{Name: v[3], Links: []string{v[3]}, SHA256: v[4]}}})
				workflowtest.NoError(t, err)
				_, _ = bundle.Receive(t.Context(), store, manifest, nil, func(bundle.Artifact) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("")), nil })
			}
			return store
		},
		"host in a support bundle": func(dir *state.Dir, name string) string {
			h := hosttest.NewFake(name)
			for _, program := range []string{"sh", "cat", "journalctl"} {
				h.Handle(func(context.Context, host.Cmd) (host.Result, error) {
					return host.Result{Stdout: []byte("/etc/systemd/system/" + name + ".service " + resource.RecordPath)}, nil
				}, program)
			}
			var out bytes.Buffer
			archive := supportbundle.NewArchive(&out, "support", new(redact.Filter))
			archive.AddHost(t.Context(), h, 0)
			_, err := archive.Close()
			workflowtest.NoError(t, err)
			unzipped, err := gzip.NewReader(&out)
			workflowtest.NoError(t, err)
			entries := tar.NewReader(unzipped)
			for header, err := entries.Next(); err == nil; header, err = entries.Next() {
				if !strings.HasPrefix(header.Name, "support/") {
					t.Errorf("host %q: the archive has %q", name, header.Name)
				}
			}
			return dir.Path()
		},
	}
	for source, use := range sources {
		for seed := range uint64(40) {
			top := t.TempDir()
			dir := state.Open(filepath.Join(top, "1/2/3/4/5/dev.yaml"), "dev")
			dir.Sealed = sealed
			workflowtest.NoError(t, os.MkdirAll(filepath.Join(dir.Path(), "ssh"), 0o700))
			link := filepath.Join(dir.Path(), "ssh", "link")
			workflowtest.NoError(t, os.Symlink(top, link))
			name := pathLike(rand.New(rand.NewPCG(seed, 0)), top)
			if seed == 0 {
				name = "link/marker"
			}
			allowed := use(dir, name)
			workflowtest.NoError(t, filepath.WalkDir(top, func(path string, e fs.DirEntry, err error) error {
				if err == nil && !e.IsDir() && path != link && e.Name() != ".gitignore" && !strings.HasPrefix(path, allowed+"/") {
					t.Errorf("%s, seed %d: the name %q has created %s", source, seed, name, path)
				}
				return err
			}))
		}
	}
}
