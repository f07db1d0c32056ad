//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

// quickStart returns the lines of the first code block under the README's "Quick start".
func quickStart(t *testing.T, readme string) []string {
	t.Helper()
	text, err := os.ReadFile(readme)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Quick start\n")
	_, block, _ := strings.Cut(section, "```sh\n")
	block, _, _ = strings.Cut(block, "\n```")
	return strings.Split(block, "\n")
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

// TestQuickStart runs the README's commands in a fresh clone, and then installs the CLI from source and from the Debian package. It
// is not parallel, because "make up" rewrites the bundle's manifest.
func TestQuickStart(t *testing.T) {
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	dir, prefix := filepath.Join(harness.Paths.Work, "quick-start"), t.TempDir()
	down := func() {
		if _, err := os.Stat(filepath.Join(dir, "examples/.clusterctl/local")); err == nil {
			harness.Command{Args: []string{"down", filepath.Join(dir, "examples/local.yaml"), "--yes"}}.Run(t).Exits(t, 0)
		}
	}
	down() // A run that was killed may have left its cluster.
	if _, err := os.Stat("/var/lib/clusterctl/local/local"); err == nil {
		t.Skip(`this machine already runs the cluster of "make up"`)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	clone := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", `git clone --quiet . "$1"; git diff --binary HEAD | git -C "$1" apply --index --allow-empty`, "clone", dir)
	clone.Dir = root
	if out, err := clone.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Cleanup(down)

	sh, ready := userShell(t, dir, prefix), false
	for _, line := range quickStart(t, filepath.Join(dir, "README.md")) {
		sh(line).Exits(t, 0)
		if strings.HasPrefix(line, "make up") {
			nodes := sh("bin/clusterctl kubectl examples/local.yaml -- get nodes --no-headers").Exits(t, 0).Stdout
			ready = strings.Count(nodes, " Ready ") == 2
		}
	}
	if !ready {
		t.Error("the quick start did not lead to two Ready nodes")
	}
	if _, err := os.Stat("/var/lib/clusterctl/local/local"); err == nil {
		t.Error("the quick start left its cluster behind")
	}
	sh(`make install; test "$(command -v clusterctl)" = "$PREFIX/bin/clusterctl"`).Exits(t, 0)
	installed := sh("clusterctl version").Exits(t, 0).Says(t, runtime.Version()).Stdout

	sh(`make dist PLATFORMS=linux-amd64
cd dist; sha256sum --check SHA256SUMS
mkdir -p "$PREFIX/root/var/lib/dpkg"
dpkg --root "$PREFIX/root" --log /dev/null --install clusterctl_*_amd64.deb`).Exits(t, 0)
	if packaged := sh(`"$PREFIX/root/usr/bin/clusterctl" version`).Exits(t, 0).Stdout; packaged != installed {
		t.Errorf("the package has\n%s\nbut make install gave\n%s", packaged, installed)
	}
	sh(`cd "$PREFIX"; root/usr/bin/clusterctl bundle build --kubernetes `+harness.KubernetesVersion).Exits(t, 0) // It needs no checkout.
	sh(`make uninstall clean; test -z "$(find "$PREFIX/bin" "$PREFIX/share" -type f)"; test ! -e bin; test ! -e dist`).Exits(t, 0)
}
