package harness

import (
	"path/filepath"
	"testing"

	"clusterctl/components/bundle"
)

// BundledProgram returns the path of a binary in the bundle.
func BundledProgram(t *testing.T, artifact string) string {
	t.Helper()
	b, err := bundle.Open(filepath.Join(Paths.Cache, "bundles"), KubernetesVersion, "linux", "amd64")
	if err != nil {
		t.Fatal(err)
	}
	a, ok := b.Artifact(artifact)
	if !ok {
		t.Fatalf("the bundle has no artifact %s", artifact)
	}
	return b.Path(a)
}
