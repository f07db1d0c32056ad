package architecture

import (
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestMain runs the tests in the root of the repository, which they inspect.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// The walk also makes every file an input of the cached test result. The cache does not know of the change of directory
// in TestMain, so it tracks only absolute paths correctly.
func TestRootHasNoGoFiles(t *testing.T) {
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		if filepath.Dir(path) == root && filepath.Ext(path) == ".go" {
			t.Errorf("%s belongs in a package", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
