//go:build soak

package e2e

import (
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/kubeadm"
	"clusterctl/e2e/suite/resume"
	"clusterctl/phases"
	"clusterctl/phases/engine"
)

func TestAdoptSingleControlPlane(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt", Encrypt: true, Edits: kubeadm.LivedIn(0)})
	takeOver(t, a)
	a.Reboot(t)
	a.VerifyAdopted(t)
	operateAdopted(t, a)
}

func TestAdoptThreeControlPlanesUnderLoad(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-ha", ControlPlanes: 3, Workers: 1, Edits: kubeadm.LivedIn(0)})
	if t.Run("takeover", func(t *testing.T) { takeOver(t, a) }) {
		t.Run("operation", func(t *testing.T) { operateAdopted(t, a) })
	}
}

func TestAdoptLivedInClusters(t *testing.T) {
	resume.EachSeed(t, func(t *testing.T, seed uint64) {
		a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-lived", Workers: int(seed % 2), Edits: kubeadm.LivedIn(seed)})
		a.VerifyEditsNamed(t, a.Adopt(t))
		upAndBackUp(t, a)
		a.Adopt(t, "--rollback")
		a.VerifyRolledBack(t)
		a.Adopt(t)
		a.VerifyStaticPodsKept(t)
		a.Adopt(t, "--finalize")
		a.VerifyPodsKept(t)
		a.Reboot(t)
		a.VerifyAdopted(t)
	})
}

func TestAdoptExternalEtcd(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-etcd", ExternalEtcd: true})
	a.Adopt(t)
	a.VerifyAdopted(t)
	a.Adopt(t, "--rollback")
	a.VerifyRolledBack(t)
	a.Adopt(t)
	a.Adopt(t, "--finalize")
	a.VerifyAdopted(t)
}

func TestAdoptedHostsReboot(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-reboot"})
	a.Adopt(t)
	a.Reboot(t)
	a.VerifyAdopted(t)
	a.Adopt(t, "--finalize")
	a.Reboot(t)
	a.VerifyAdopted(t)
}

// TestAdoptAfterKills uses one control plane, because an interrupted run can leave it without an API.
func TestAdoptAfterKills(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-kills", Workers: 1})
	const pause = 300 * time.Millisecond
	// inEach resumes a run again and again, each time to kill it in a later phase, and then lets it finish.
	inEach := func(t *testing.T, runbook []engine.Phase, flags ...string) {
		for _, phase := range runbook {
			if !a.KillIn(t, phase.Name, pause, flags...) || !a.State().Exists() { // A rollback deletes the state last.
				return
			}
		}
		a.Adopt(t, flags...)
	}
	step := func(name string, do func(t *testing.T)) {
		if !t.Run(name, do) {
			t.FailNow()
		}
	}
	for _, phase := range phases.Adopt() {
		step("roll back from "+phase.Name, func(t *testing.T) {
			a.KillIn(t, phase.Name, pause)
			a.Adopt(t, "--rollback")
			a.VerifyRolledBack(t)
		})
	}
	step("resume adopt", func(t *testing.T) {
		inEach(t, phases.Adopt())
		a.VerifyAdopted(t)
	})
	step("resume rollback", func(t *testing.T) {
		inEach(t, phases.RollBack(), "--rollback")
		a.VerifyRolledBack(t)
	})
	step("resume finalize", func(t *testing.T) {
		a.Adopt(t)
		inEach(t, phases.Finalize(), "--finalize")
		a.VerifyAdopted(t)
		a.VerifyPodsKept(t)
	})
}
