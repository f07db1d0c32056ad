//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// TestRestoreAfterClusterChanged is one fixed history. TestSeededHistories runs random ones.
func TestRestoreAfterClusterChanged(t *testing.T) {
	h := harness.NewHistory(t)
	h.Restart(t, h.Machines[0], "kubelet")
	h.ChangeAddress(t, h.Machines[1])
	h.Toggle(t, h.Machines[2])
	h.Up(t)
	h.Restore(t, 0)
	h.Verify(t)
	h.Down(t)
}
