//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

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

// TestQuickStart runs the README's commands in a fresh clone. It is not parallel, because "make up" rewrites the bundle's manifest.
func TestQuickStart(t *testing.T) {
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
	cloneCheckout(t, dir)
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
}
