//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// TestUpdatingTheCLIRestartsNothing applies the spec of a cluster that the latest release created from today's bundle.
// That release is compiled with today's libraries, which are in Go's cache. The pool tests it with its own libraries and bundle.
func TestUpdatingTheCLIRestartsNothing(t *testing.T) {
	t.Parallel()
	dir := previousSource(t, latestRelease)
	runIn(t, "..", "cp", "go.mod", "go.sum", dir)
	updateKeepsRunning(t, buildCLI(t, dir, "-mod=mod"), harness.FormerVersion, "etcd containerd kubelet 'kube-*.service'")
}
