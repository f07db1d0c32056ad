//go:build soak

package e2e

import (
	"testing"

	"clusterctl/components/release"
)

func TestUpdatingTheCLIFromFormat2KeepsWorkloads(t *testing.T) {
	continuesFrom(t, previousBinary(t, "427cb431939505c52fafd6676a6021da096b161f"), release.Format2)
}

func TestUpdatingTheCLIFromFormat3RestartsNothing(t *testing.T) {
	updateRestartsNothing(t, previousBinary(t, "3c9427d3"))
}
