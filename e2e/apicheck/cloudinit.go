package apicheck

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/testenv"
)

// CacheDir is clusterctl's cache directory, in which make installs the test tools.
func CacheDir(t testing.TB) string {
	t.Helper()
	if dir := os.Getenv("CLUSTERCTL_CACHE"); dir != "" {
		return dir
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "clusterctl")
}

// cloudInit runs an offline subcommand of cloud-init. The path of a file with the input is its last argument.
func cloudInit(t testing.TB, input string, args ...string) error {
	t.Helper()
	root, file := filepath.Join(CacheDir(t), "cloud-init"), filepath.Join(t.TempDir(), "input")
	if _, err := os.Stat(root); err != nil {
		testenv.Missing(t, "cloud-init in %s; run: make cloud-init", root)
	}
	if err := os.WriteFile(file, []byte(input), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(root, "usr/bin/cloud-init"), append(args, file)...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(root, "usr/lib/python3/dist-packages"))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cloud-init %s: %w\n%s", args[0], err, out)
	}
	return nil
}

// UserData validates cloud-config with "cloud-init schema".
func UserData(t testing.TB, text string) error {
	t.Helper()
	return cloudInit(t, text, "schema", "--config-file")
}

// RenderNetwork returns the contents of the files that one of cloud-init's renderers writes for network data.
func RenderNetwork(t testing.TB, distro, renderer, data string) string {
	t.Helper()
	dir := t.TempDir()
	if err := cloudInit(t, data, "devel", "net-convert", "--kind", "yaml", "--distro", distro, "--output-kind", renderer, "--directory", dir, "--network-data"); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		out.Write(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}
