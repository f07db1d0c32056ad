package file

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"clusterctl/e2e/testenv"
)

// inMountNamespace reports whether the test may mount. If not, it runs the test again in a process that may.
func inMountNamespace(t *testing.T) bool {
	t.Helper()
	const marker = "CLUSTERCTL_TEST_MOUNT_NAMESPACE"
	if os.Getenv(marker) != "" {
		return true
	}
	testenv.UserNamespaces(t)
	args := []string{"--mount", os.Args[0], "-test.run=^" + t.Name() + "$"}
	if os.Geteuid() != 0 {
		args = append([]string{"--map-root-user"}, args...)
	}
	cmd := exec.CommandContext(t.Context(), "unshare", args...)
	cmd.Env = append(os.Environ(), marker+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return false
}

func TestRemoveTreeStopsAtBindMountBehindSymlink(t *testing.T) {
	if !inMountNamespace(t) {
		return
	}
	t.Chdir(t.TempDir())
	const point = "big disk/state/backups"
	err := errors.Join(os.MkdirAll(point, 0o700), os.Mkdir("volume", 0o700), os.WriteFile("volume/canary", nil, 0o600),
		os.Symlink("big disk", "link"), os.Symlink("volume", "alias"), syscall.Mount("volume", point, "", syscall.MS_BIND, ""))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"big disk", "link/state", "link/state/backups"} {
		if err := RemoveTree(path); err == nil || !strings.HasSuffix(err.Error(), point) {
			t.Errorf("RemoveTree(%q) = %v, want an error that names the mount point", path, err)
		}
	}
	if err := errors.Join(syscall.Unmount(point, 0), RemoveTree("link/state"), RemoveTree("alias"), RemoveTree("absent")); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Dir(point)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the unmounted tree was not deleted: %v", err)
	}
	if _, err := os.Stat("volume/canary"); err != nil {
		t.Error(err)
	}
}
