//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/kubeadm"
)

func TestAdoptionOfALivedInClusterRollsBackAndIsFinalized(t *testing.T) {
	t.Parallel()
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt", Encrypt: true, Edits: kubeadm.LivedIn(0)})
	a.VerifyEditsNamed(t, a.Adopt(t))
	a.VerifyAdopted(t)
	a.PruneImages(t)
	a.Adopt(t, "--rollback")
	a.VerifyRolledBack(t)
	a.Adopt(t)
	a.VerifyStaticPodsKept(t)
	a.PrepareFinalizing(t)
	a.Adopt(t, "--finalize")
	a.VerifyPodsKept(t)
	a.VerifyAdopted(t)
}
