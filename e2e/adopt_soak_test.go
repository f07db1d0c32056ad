//go:build soak

package e2e

import (
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/kubeadm"
	"clusterctl/e2e/suite/resume"
	"clusterctl/phases/engine"
	"clusterctl/phases/workflows/adoption"
)

//suite:make former-bundle
func TestAdoptThreeControlPlanesUnderLoad(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-ha", ControlPlanes: 3, Workers: 1, Encrypt: true, Edits: kubeadm.LivedIn(0)})
	if t.Run("takeover", func(t *testing.T) { takeOver(t, a) }) {
		t.Run("operation", func(t *testing.T) { operateAdopted(t, a) })
	}
}

//suite:make former-bundle
func TestAdoptAllEditsAndAddAHost(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-all", Workers: 1, Spare: true, Encrypt: true, Edits: kubeadm.LivedIn(0)})
	a.VerifyEditsNamed(t, a.Adopt(t))
	a.VerifyAdopted(t)
	a.PruneImages(t)
	a.Adopt(t, "--rollback")
	a.VerifyRolledBack(t)
	a.Adopt(t).Says(t, `this will block "adopt --finalize"`)
	a.VerifyStaticPodsKept(t)
	a.CLI(t, "adopt", a.Spec, "--finalize", "--yes").Exits(t, 1).Says(t, "/etc/site-admission/hook.conf, uses /etc/kubernetes/ssl/apiserver.crt")
	a.PrepareFinalizing(t)
	t.Log(a.Adopt(t, "--finalize").Stdout)
	a.VerifyPodsKept(t)
	a.VerifyAdopted(t)
	a.Reboot(t)
	a.AddSpareHost(t)
	a.VerifyAdopted(t)
}

//suite:make former-bundle
func TestAdoptionSurvivesFailedRollbacksAndFinalizing(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-fail"})
	shell := func(script string) { t.Helper(); a.Kubeadm.Shell(t, a.Kubeadm.Inventory.Hosts[0].Name, script) }
	fails := func(flag string, says ...string) {
		t.Helper()
		t.Log(a.CLI(t, "adopt", a.Spec, flag, "--yes").Exits(t, 1).Says(t, says...).Stderr)
		a.VerifyAccess(t)
	}
	const saved = " /var/lib/clusterctl/kubeadm/etcd.yaml"
	a.VerifyImportWithoutBundle(t)
	a.Adopt(t)

	shell("mv /usr/bin/kubelet /etc/kubernetes/pki/etcd/peer.key /root; crictl --timeout 60s rmi $(sed -n 's/^ *image: //p'" + saved + ")")
	fails("--rollback", "crictl pull", "/usr/bin/kubelet is missing", "peer.key is missing")
	shell("mv /root/kubelet /usr/bin; mv /root/peer.key /etc/kubernetes/pki/etcd; for f in /opt/images/control*; do ctr --namespace k8s.io images import $f; done")

	shell("sed -i s/--name=/--no-such-flag=/" + saved)
	fails("--rollback", "is healthy again", "to keep the cluster with clusterctl")
	a.KillIn(t, "etcd", 30*time.Second, "--rollback")
	a.Adopt(t)
	a.VerifyAdopted(t)

	// No search finds a path that a program computes.
	const dropIn = "/etc/systemd/system/kube-apiserver.service.d"
	shell("mkdir -p " + dropIn + `; printf '[Service]\nExecStartPre=+/bin/sh -c "ls /etc/kube*/pki/apiserver.crt"\n' >` + dropIn + "/site.conf; systemctl daemon-reload")
	fails("--finalize", "is healthy again")
	shell("test -e /etc/kubernetes/pki/apiserver.crt; rm " + dropIn + "/site.conf; systemctl daemon-reload")
	a.KillIn(t, "apiserver", 300*time.Millisecond, "--finalize")
	a.Adopt(t, "--finalize")
	shell(`test -z "$(find /etc/kubernetes /var/lib/kubelet /var/lib/clusterctl -maxdepth 3 -name '*retired' -o -name apiserver.key)"`)
	a.VerifyAdopted(t)
}

//suite:make former-bundle
func TestAdoptExternalEtcd(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-etcd", ExternalEtcd: true})
	a.Adopt(t)
	a.VerifyAdopted(t)
	a.Adopt(t, "--rollback")
	a.VerifyRolledBack(t)
	a.Adopt(t)
	a.Reboot(t) // An open adoption survives a reboot.
	a.VerifyAdopted(t)
	a.Adopt(t, "--finalize")
	a.VerifyAdopted(t)
}

// TestAdoptAfterKills uses one control plane, because an interrupted run can leave it without an API.
//
//suite:make former-bundle
func TestAdoptAfterKills(t *testing.T) {
	a := harness.NewAdoption(t, kubeadm.Options{Name: "e2e-adopt-kills", Workers: 1})
	const pause = 300 * time.Millisecond
	// inEach resumes a run again and again, each time to kill it in a later phase, and then lets it finish.
	// Each seed selects a sixth of the phases.
	inEach := func(t *testing.T, runbook []engine.Phase, flags ...string) {
		sampled := resume.Sample(t, 6)
		for i, phase := range runbook {
			if !sampled(i) {
				continue
			}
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
	sampled := resume.Sample(t, 12)
	for i, phase := range adoption.Runbook() {
		if !sampled(i) {
			continue
		}
		step("roll back from "+phase.Name, func(t *testing.T) {
			a.KillIn(t, phase.Name, pause)
			a.Adopt(t, "--rollback")
			a.VerifyRolledBack(t)
		})
	}
	// A kill between the stop of kubeadm's pod and the start of the service leaves a node without kube-proxy.
	step("resume without kube-proxy", func(t *testing.T) {
		a.KillIn(t, "controllers", pause)
		a.Kubeadm.Shell(t, a.Kubeadm.Inventory.Hosts[0].Name, "systemctl stop kube-proxy")
		a.Adopt(t)
		a.VerifyAdopted(t)
		a.Adopt(t, "--rollback")
		a.VerifyRolledBack(t)
	})
	step("resume adopt", func(t *testing.T) {
		inEach(t, adoption.Runbook())
		a.VerifyAdopted(t)
	})
	step("resume rollback", func(t *testing.T) {
		inEach(t, adoption.RollBackRunbook(), "--rollback")
		a.VerifyRolledBack(t)
	})
	step("resume finalize", func(t *testing.T) {
		a.Adopt(t)
		inEach(t, adoption.FinalizeRunbook(), "--finalize")
		a.VerifyAdopted(t)
		a.VerifyPodsKept(t)
	})
}
