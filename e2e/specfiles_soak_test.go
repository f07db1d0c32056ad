//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"clusterctl/e2e/harness"
)

// writeBesideSpec creates a file that the spec refers to.
func writeBesideSpec(t *testing.T, c *harness.Cluster, name, text string) {
	t.Helper()
	path := filepath.Join(filepath.Dir(c.Spec), name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
