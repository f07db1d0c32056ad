//go:build soak

package e2e

import "testing"

func TestUpdatingTheCLIFromFormat3RestartsNothing(t *testing.T) {
	updateRestartsNothing(t, previousBinary(t, "3c9427d3"))
}
