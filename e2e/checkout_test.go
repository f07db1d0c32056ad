//go:build e2e || soak

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

// cloneCheckout clones the repository to dir, with its uncommitted changes.
func cloneCheckout(t *testing.T, dir string) {
	t.Helper()
	clone := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", `git clone --quiet . "$1"; git diff --binary HEAD | git -C "$1" apply --index --allow-empty`, "clone", dir)
	clone.Dir = ".."
	if out, err := clone.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// userShell returns a function that runs a script in dir, without the variables that this run's make has set.
func userShell(t *testing.T, dir, prefix string) func(script string) harness.Result {
	path := slices.DeleteFunc(filepath.SplitList(os.Getenv("PATH")), func(entry string) bool {
		return strings.Contains(entry, "golang.org/toolchain@") // go test adds it.
	})
	env := []string{"PREFIX=" + prefix, "PATH=" + prefix + "/bin:" + strings.Join(path, ":")}
	return func(script string) harness.Result {
		t.Helper()
		args := []string{"--chdir", dir}
		for _, name := range []string{"MAKEFLAGS", "MAKELEVEL", "MFLAGS", "RUN", "GOFLAGS", "GOROOT", "CGO_ENABLED", "DESTDIR"} {
			args = append(args, "--unset", name)
		}
		if name := os.Getenv("GOTOOLCHAIN"); name == "local" || name == release.GoToolchain() {
			args = append(args, "--unset", "GOTOOLCHAIN")
		}
		return harness.Command{Program: "env", Args: append(args, "bash", "-eo", "pipefail", "-c", script), Env: env}.Run(t)
	}
}
