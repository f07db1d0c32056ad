//go:build long

package e2e

import "testing"

// TestUpdatingTheCLIRestartsNothing applies the spec of a cluster that the latest release created.
func TestUpdatingTheCLIRestartsNothing(t *testing.T) {
	t.Parallel()
	updateRestartsNothing(t, previousBinary(t, "203ce93a"))
}
