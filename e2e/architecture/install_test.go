package architecture

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// TestInstallKeepsTheModesOfTheStage runs the Makefile in an empty directory, where no earlier build can supply a mode.
func TestInstallKeepsTheModesOfTheStage(t *testing.T) {
	makefile, err := filepath.Abs("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	dir, prefix, platform := t.TempDir(), t.TempDir(), runtime.GOOS+"-"+runtime.GOARCH
	modes := map[string]fs.FileMode{
		"bin/clusterctl": 0o755,
		"share/doc/clusterctl/examples/gitops/ci/pipeline.sh": 0o755,
		"share/man/man1/clusterctl.1.gz":                      0o644,
	}
	for name, mode := range modes {
		path := filepath.Join(dir, "bin/stage", platform, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, mode); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "make", "-C", dir, "-f", makefile, "--old-file", "stage-"+platform, "install", "PREFIX="+prefix)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for name, want := range modes {
		info, err := os.Stat(filepath.Join(prefix, name))
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode() != want {
			t.Errorf("%s has mode %s, want %s", name, info.Mode(), want)
		}
	}
}
