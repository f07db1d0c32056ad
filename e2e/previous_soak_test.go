//go:build soak

package e2e

import (
	"testing"

	"clusterctl/components/release"
)

func TestUpdatingTheCLIFromFormat2KeepsWorkloads(t *testing.T) {
	continuesFrom(t, previousBinary(t, "427cb431939505c52fafd6676a6021da096b161f"), release.Format2)
}

func TestUpdatingTheCLIFromFormat3KeepsWorkloads(t *testing.T) {
	updateKeepsRunning(t, previousBinary(t, "3c9427d3"), "containerd")
}

// TestUpdatingTheCLIKeepsAnOlderBundle starts from a release whose bundle has an older balancer.
func TestUpdatingTheCLIKeepsAnOlderBundle(t *testing.T) {
	updateKeepsRunning(t, previousBinary(t, "d376ff78"), "containerd")
}

// TestAClusterOfThePreviousReleaseContinues starts from the last release of cluster format 1.
func TestAClusterOfThePreviousReleaseContinues(t *testing.T) {
	continuesFrom(t, previousBinary(t, "4abefdbfcfde97a90c797635ef8e4cba3e02bd58"), release.Format1)
}
