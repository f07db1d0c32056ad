//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/kubeadm"
)

func TestAdoptSingleControlPlane(t *testing.T) {
	adoptionLifecycle(t, harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt", Encrypt: true, Edits: kubeadm.LivedIn(0)}))
}
