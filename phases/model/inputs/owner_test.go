package inputs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// TestAClusterBelongsToOneSpecFile: a.yaml brought the cluster up, b.yaml comes beside it.
func TestAClusterBelongsToOneSpecFile(t *testing.T) {
	const broken = "metadata:\n  name: Dev\nspec: {nonsense: true}\n"
	text := string(spec.Example("local"))
	for _, c := range []struct {
		name    string
		beside  string // a.yaml now; empty: it is gone
		refused bool
	}{
		{"a copy", text, true},
		{"a copy of a file that is being edited", broken, true},
		{"the file has another name now", "", false},
		{"the file names another cluster now", strings.Replace(text, "name: dev", "name: other", 1), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			write := func(name, text string) string {
				path := filepath.Join(dir, name)
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				return path
			}
			b, err := spec.Load(write("b.yaml", text))
			if err != nil {
				t.Fatal(err)
			}
			st := state.Open(b.File, "dev")
			if err := st.SaveIdentity(state.Identity{Name: "dev", SpecPath: "elsewhere/a.yaml"}); err != nil {
				t.Fatal(err)
			}
			if c.beside != "" {
				write("a.yaml", c.beside)
			}
			err = inputs.CheckOwner(b, st)
			if wrong, ok := errors.AsType[*remedy.RefusedError](err); ok != c.refused || ok && (wrong.ExitCode() != 3 || !strings.Contains(wrong.Error(), filepath.Join(dir, "a.yaml")) ||
				!strings.Contains(err.Error(), "to manage that cluster, use that file, or delete the file if it is obsolete; to create a second cluster, change metadata.name")) {
				t.Errorf("error %v; refused: want %v", err, c.refused)
			}
		})
	}
}

// TestAClusterKeepsItsName: metadata.name was changed after up, which would found a second cluster on the same machines.
func TestAClusterKeepsItsName(t *testing.T) {
	dir := t.TempDir()
	st := state.Open(filepath.Join(dir, "b.yaml"), "trial-b")
	if err := st.SaveIdentity(state.Identity{Name: "trial-b", SpecPath: "elsewhere/b.yaml"}); err != nil {
		t.Fatal(err)
	}
	if err := state.Open(filepath.Join(dir, "d.yaml"), "dev.away").SaveIdentity(state.Identity{Name: "dev", SpecPath: "d.yaml"}); err != nil {
		t.Fatal(err)
	}
	for file, refused := range map[string]bool{"b.yaml": true, "c.yaml": false, "d.yaml": false} { // d.yaml's state was put away
		c, err := spec.Parse(filepath.Join(dir, file), spec.Example("local"))
		if err != nil {
			t.Fatal(err)
		}
		err = inputs.CheckOwner(c, state.Open(c.File, "dev"))
		if _, is := errors.AsType[*remedy.RefusedError](err); is != refused || refused && !strings.HasSuffix(err.Error(),
			"cluster trial-b cannot be renamed to dev; "+
				"revert to metadata.name: trial-b; to create a second cluster, use another spec file") {
			t.Errorf("%s: error %v; refused: want %v", file, err, refused)
		}
	}
}

func TestASpecFileMayHaveALink(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yaml"), spec.Example("local"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("a.yaml", filepath.Join(dir, "current.yaml")); err != nil {
		t.Fatal(err)
	}
	c, err := spec.Load(filepath.Join(dir, "current.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	st := state.Open(c.File, "dev")
	if err := errors.Join(st.SaveIdentity(state.Identity{Name: "dev", SpecPath: "a.yaml"}), inputs.CheckOwner(c, st)); err != nil {
		t.Error(err)
	}
}

// TestAPlaceInABucketBelongsToOneCluster: staging.yaml is a copy of prod.yaml, and its down would empty prod's hosts.
func TestAPlaceInABucketBelongsToOneCluster(t *testing.T) {
	text := strings.TrimRight(string(spec.Example("local")), "\n") + "\n  state: {s3: {bucket: states, prefix: prod}}\n"
	for name, refused := range map[string]bool{"dev": false, "prod": true} {
		c, err := spec.Parse(filepath.Join(t.TempDir(), "staging.yaml"), []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		st := state.Open(c.File, "dev")
		if err := st.SaveIdentity(state.Identity{Name: name, SpecPath: "prod.yaml"}); err != nil {
			t.Fatal(err)
		}
		err = inputs.CheckOwner(c, st)
		if _, is := errors.AsType[*remedy.RefusedError](err); is != refused || refused && !strings.HasSuffix(err.Error(),
			"belongs to cluster prod; to manage that cluster, set metadata.name: prod; otherwise use a different spec.state.s3.prefix") {
			t.Errorf("the state of %s: error %v; refused: want %v", name, err, refused)
		}
		if err := os.WriteFile(filepath.Join(st.Path(), "unpacked"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := inputs.CheckOwner(c, st); err != nil {
			t.Errorf("the state of %s from beside a backup: %v", name, err)
		}
	}
}
