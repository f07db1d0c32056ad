//go:build long

package e2e

import (
	"testing"

	"clusterctl/components/release"
)

// TestAClusterOfThePreviousReleaseContinues starts from the last release of cluster format 1.
func TestAClusterOfThePreviousReleaseContinues(t *testing.T) {
	t.Parallel()
	continuesFrom(t, previousBinary(t, "4abefdbfcfde97a90c797635ef8e4cba3e02bd58"), release.Format1)
}

// TestUpdatingTheCLIRestartsNothing applies the spec of a cluster that the latest release created.
func TestUpdatingTheCLIRestartsNothing(t *testing.T) {
	t.Parallel()
	updateRestartsNothing(t, previousBinary(t, "44ac0d1c"))
}
