//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/kubeadm"
)

func TestAdoptSingleControlPlane(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt", Encrypt: true, Edits: kubeadm.LivedIn(0)})
	takeOver(t, a)
	a.Reboot(t)
	a.VerifyAdopted(t)
	operateAdopted(t, a)
}
