package compat

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"clusterctl/cmd/internal/cli"
	"clusterctl/components/bundle"
	"clusterctl/components/offsite"
	"clusterctl/components/release"
	"clusterctl/phases"
	"clusterctl/phases/backup"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

func read(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return data
}

// createdFormat is the format of the clusters that each release created.
var createdFormat = map[string]int{"9df3ef0": release.Format1, "4abefdb": release.Format1, "427cb431": release.Format2, "3c9427d3": release.Format3, "44ac0d1c": release.Format6,
	"203ce93a": release.Format7, "acf68c86": release.Format8}

// continues names the release whose fixtures fill in those that a later release lacks.
var continues = map[string]string{"203ce93a": "44ac0d1c", "acf68c86": "203ce93a"}

// eachRelease runs test in a writable copy of each release's fixtures.
func eachRelease(t *testing.T, test func(t *testing.T, name string)) {
	releases, err := os.ReadDir("testdata/releases")
	must(t, err)
	for _, r := range releases {
		t.Run(r.Name(), func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.CopyFS(dir, os.DirFS("testdata/releases/"+r.Name())))
			for earlier := continues[r.Name()]; earlier != ""; earlier = continues[earlier] {
				must(t, copyMissing(dir, os.DirFS("testdata/releases/"+earlier)))
			}
			t.Chdir(dir)
			test(t, r.Name())
		})
	}
}

// copyMissing copies the files that dir lacks.
func copyMissing(dir string, from fs.FS) error {
	return fs.WalkDir(from, ".", func(name string, entry fs.DirEntry, err error) error {
		to := filepath.Join(dir, name)
		if _, missing := os.Stat(to); err != nil || missing == nil {
			return err
		}
		if entry.IsDir() {
			return os.Mkdir(to, 0o755)
		}
		data, err := fs.ReadFile(from, name)
		return errors.Join(err, os.WriteFile(to, data, 0o644))
	})
}

// leaves maps the path of each scalar in a JSON document to its value.
func leaves(document json.RawMessage, at string, into map[string]string) map[string]string {
	var object map[string]json.RawMessage
	var array []json.RawMessage
	if json.Unmarshal(document, &object) != nil && json.Unmarshal(document, &array) != nil {
		into[at] = string(document)
	}
	for key, value := range object {
		leaves(value, at+"."+key, into)
	}
	for i, value := range array {
		leaves(value, at+"."+strconv.Itoa(i), into)
	}
	return into
}

// migrated maps paths in stored files to their current paths.
var migrated = map[string]string{".encryption": ".encryptionKeys.0"}

// keepsAll checks that opened has every value of a stored JSON file.
func keepsAll[T any](t *testing.T, file string, opened T) {
	t.Helper()
	keepsValues(t, file, read(t, file), opened)
}

// keepsValues checks that opened has every value of a JSON document.
func keepsValues[T any](t *testing.T, name string, stored []byte, opened T) {
	t.Helper()
	text, err := json.Marshal(opened)
	must(t, err)
	got := leaves(text, "", map[string]string{})
	for at, want := range leaves(stored, "", map[string]string{}) {
		if got[at] != want && got[migrated[at]] != want && at != ".format.version" && at != ".format.tool" { // Loading raises the version.
			t.Errorf("%s: %s is %.40q, want %.40q", name, at, got[at], want)
		}
	}
}

func TestReleasedSpecsAreValid(t *testing.T) {
	eachRelease(t, func(t *testing.T, _ string) {
		specs, err := filepath.Glob("specs/*")
		must(t, err)
		for _, s := range append(specs, "cluster.yaml") {
			var out bytes.Buffer
			if code := cli.Execute(t.Context(), []string{"spec", "validate", s}, cli.Streams{Out: &out, Err: &out}); code != 0 {
				t.Errorf("exit code %d: %s", code, &out)
			}
		}
	})
}

// bucketObjects serves the objects that a release wrote to a bucket.
type bucketObjects struct{ state.Store }

func (bucketObjects) Read(name string) ([]byte, string, error) {
	data, err := os.ReadFile("bucket/" + name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, "", nil
	}
	return data, "1", err
}

func (bucketObjects) List(prefix string) ([]string, error) {
	return fs.Glob(os.DirFS("bucket"), prefix+"*")
}

const packedState = "sealed/backups/etcd.db" + state.PackedSuffix

func openState(t *testing.T, form string) *state.Dir {
	t.Helper()
	dir := state.Open(filepath.Join(t.TempDir(), "cluster.yaml"), "dev")
	keys := read(t, "age-identity.txt")
	dir.Sealed.Identities = func() ([]age.Identity, error) { return age.ParseIdentities(bytes.NewReader(keys)) }
	switch {
	case form == "bucket":
		dir.Shared = bucketObjects{}
	case strings.HasSuffix(form, state.PackedSuffix):
		must(t, dir.Unpack(read(t, form)))
	default:
		must(t, os.CopyFS(dir.Path(), os.DirFS(form)))
	}
	return dir
}

func TestReleasedStateOpensWhole(t *testing.T) {
	eachRelease(t, func(t *testing.T, name string) {
		forms := []string{"plain", "sealed", "bucket"}
		if name != "9df3ef0" { // it stored no state with backups
			forms = append(forms, packedState)
		}
		for _, form := range forms {
			dir := openState(t, form)
			id, _, err := dir.Identity()
			must(t, err)
			keepsAll(t, "plain/identity.json", id)
			inv, _, err := dir.Inventory()
			must(t, err)
			keepsAll(t, "plain/inventory.json", inv)
			made, err := dir.Made()
			must(t, err)
			keepsAll(t, "plain/made.json", made)
			secrets, _, err := dir.Secrets()
			must(t, err)
			encoded, err := secrets.Encode()
			must(t, err)
			keepsAll(t, "plain/secrets", json.RawMessage(encoded))
			if form == packedState {
				continue
			}
			journal, err := dir.Journal()
			must(t, err)
			if last, _, err := journal.LastRun(); err != nil || last.Command != "up" || last.Result != state.Done {
				t.Errorf("%s: last run %+v, error %v", form, last, err)
			}
			must(t, journal.Close())
		}
	})
}

func TestReleasedBackupMetadataOpensWhole(t *testing.T) {
	eachRelease(t, func(t *testing.T, _ string) {
		kept, err := backup.Read("sealed/backups/etcd.db")
		must(t, err)
		keepsAll(t, "sealed/backups/etcd.db.json", kept.Record)
	})
}

func TestAReleasedClusterKeepsItsBundleAndDefaults(t *testing.T) {
	// up offers to rebuild a bundle that lacks these.
	lacks := map[string][]string{
		"9df3ef0": {"clusterctl-policies", offsite.PruneName, "clusterctl-renewal", "metrics-server-image"},
		"4abefdb": {offsite.PruneName}, "427cb431": {offsite.PruneName},
	}
	eachRelease(t, func(t *testing.T, name string) {
		s, err := spec.Load("cluster.yaml")
		must(t, err)
		b, err := bundle.Open("bundles", s.Spec.Kubernetes.Version, "linux", "amd64")
		must(t, err)
		keepsAll(t, "bundles/"+b.Kubernetes+"-linux-amd64/manifest.json", b.Manifest)
		missing, err := cluster.MissingArtifacts(s, b)
		if err != nil || !slices.Equal(missing, lacks[name]) {
			t.Errorf("the bundle lacks %v, error %v", missing, err)
		}
		dir := openState(t, "plain")
		inv, _, err := dir.Inventory()
		must(t, err)
		now := time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)
		p, err := inputs.Prepare(t.Context(), inputs.Sources{Spec: s, Inventory: inv, State: dir, Bundle: b, Now: now, Rand: rand.Reader})
		must(t, err)
		if etcd, _ := b.Artifact("etcd"); p.Fresh || p.Cluster.Release.Version("etcd") != etcd.Version {
			t.Errorf("fresh %v, etcd %s, want %s", p.Fresh, p.Cluster.Release.Version("etcd"), etcd.Version)
		}
		if len(missing) == 0 || slices.Equal(missing, []string{offsite.PruneName}) { // A restore offers no rebuild.
			_, err = engine.Wants(p.Cluster, phases.Up())
			must(t, err)
		}
		must(t, p.Save(dir))
		id, _, err := dir.Identity()
		must(t, err)
		if id.Format.Version != release.NewestFormat || id.Format.Created != createdFormat[name] {
			t.Errorf("format %+v", id.Format)
		}
		if recorded, _ := cluster.RecordedManifest(id, b.Kubernetes, b.Arch); len(recorded.Artifacts) != len(b.Artifacts()) {
			t.Errorf("the state records %d of %d artifacts", len(recorded.Artifacts), len(b.Artifacts()))
		}
	})
}
