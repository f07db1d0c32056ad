package recipes

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheArchiveHoldsEveryBuildModule(t *testing.T) {
	checkout := os.DirFS("../../..")
	archive, err := Pack(checkout)
	if err != nil {
		t.Fatal(err)
	}
	root, err := Unpack(archive, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	modules, err := fs.Glob(checkout, "components/*/build/*")
	if err != nil || len(modules) == 0 {
		t.Fatalf("modules %v, error %v", modules, err)
	}
	for _, dir := range append(modules, PulumiDir) {
		err := fs.WalkDir(checkout, dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/testdata/") {
				return err
			}
			want, err := fs.ReadFile(checkout, path)
			if got, missing := os.ReadFile(filepath.Join(root, path)); missing != nil || !bytes.Equal(got, want) {
				t.Errorf("%s is missing or differs: %v", path, missing)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestAFailedOrOvertakenCreationLeavesNothing(t *testing.T) {
	parent := t.TempDir()
	dir := filepath.Join(parent, "recipe")
	fill := func(pending string) error { return os.WriteFile(filepath.Join(pending, "file"), nil, 0o644) }
	if err := CreateOnce(dir, func(p string) error { return errors.Join(fill(p), fs.ErrClosed) }); !errors.Is(err, fs.ErrClosed) {
		t.Fatalf("error %v", err)
	}
	if left, err := os.ReadDir(parent); err != nil || len(left) != 0 {
		t.Errorf("after a failure: %v, error %v", left, err)
	}
	if err := CreateOnce(dir, func(p string) error { return errors.Join(fill(p), CreateOnce(dir, fill)) }); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(parent); err != nil || len(left) != 1 {
		t.Errorf("after two concurrent creations: %v, error %v", left, err)
	}
}

func TestACopyHasTheContentOfSharedFiles(t *testing.T) {
	const module = "../../kubernetes/build/1.34"
	dir := t.TempDir()
	if err := Copy(dir, module); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"go.mod", "go.sum", "main.go"} {
		want, _ := os.ReadFile(filepath.Join(module, name))
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != string(want) {
			t.Errorf("%s differs; error %v", name, err)
		}
	}
}
