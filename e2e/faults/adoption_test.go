package faults

import (
	"io/fs"
	"testing"

	"clusterctl/components/adoption"
	"clusterctl/components/release"
	"clusterctl/e2e/phasetest"
	"clusterctl/e2e/sandbox"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	workflow "clusterctl/phases/workflows/adoption"
)

// kubeadmHost returns the only control-plane host of a kubeadm cluster, and the commands that convert it and roll it back.
func kubeadmHost(t *testing.T) (s scenario, adopt, rollBack command) {
	const dropIn, timer = "/etc/systemd/system/kubelet.service.d/20-site.conf", "/etc/systemd/system/etcd-backup.timer"
	desired := desiredState(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 0, "  network: {cni: none}\n"), phasetest.NewSecrets(t))
	desired.Format = release.AdoptedFormat()
	desired.Adoption = &state.Adoption{Stage: state.Converting, Hosts: map[string]state.AdoptedHost{"cp-1": {Masks: []string{dropIn}}}}
	const kubelet = sandbox.PackageUnitDir + "/kubelet.service"
	s = scenario{host: "cp-1", files: sandbox.Files{
		kubelet:                           sandbox.Text("[Service]\nExecStart=/usr/bin/kubelet\n" + installSection),
		kubelet + ".d/" + adoption.DropIn: sandbox.Text("[Service]\nExecStart=\nExecStart=/usr/bin/kubelet --kubeconfig=/etc/kubernetes/kubelet.conf\n"),
		dropIn:                            sandbox.Text("[Service]\nExecStart=\nExecStart=/usr/bin/kubelet --max-pods=200\n"),
		timer:                             sandbox.Text("[Timer]\nOnCalendar=daily\n[Install]\nWantedBy=timers.target\n"),
		"/etc/systemd/system/timers.target.wants/etcd-backup.timer": sandbox.Link(timer),
		memberData: sandbox.Text("data"),

		"/etc/systemd/system/multi-user.target.wants/kubelet.service": sandbox.Link(kubelet),
	}}
	for _, name := range []string{"kubelet.conf", "scheduler.conf", "controller-manager.conf", "pki/sa.key", "pki/apiserver.crt"} {
		s.files["/etc/kubernetes/"+name] = sandbox.Text("kubeadm's " + name)
	}
	for _, name := range adoption.StaticPods() {
		s.files[adoption.Manifest(name)] = sandbox.Text("kubeadm's " + name)
	}
	return s, command{desired, cluster.Request{AdoptionStep: cluster.Convert}, workflow.Runbook()},
		command{desired, cluster.Request{AdoptionStep: cluster.RollBack}, workflow.RollBackRunbook()}
}

func adoptionResumed(t *testing.T) scenario {
	s, adopt, _ := kubeadmHost(t)
	s.interrupted, s.next = adopt, adopt
	return s
}

func adoptionAbandoned(t *testing.T) scenario {
	s, adopt, rollBack := kubeadmHost(t)
	s.interrupted, s.next = adopt, rollBack
	return s
}

func adoptionRollback(t *testing.T) scenario {
	s, adopt, rollBack := kubeadmHost(t)
	s.interrupted, s.next = rollBack, rollBack
	return s.after(t, adopt)
}

func adoptionFinalized(t *testing.T) scenario {
	s, adopt, _ := kubeadmHost(t)
	s.files["/var/lib/kubelet/pki/kubelet.key"] = sandbox.Text("key")
	s.interrupted = command{adopt.desired, cluster.Request{AdoptionStep: cluster.Finalize, Defaults: release.AllDefaults}, workflow.FinalizeRunbook()}
	s.next = s.interrupted
	return s.after(t, adopt)
}

// An interrupted run can leave a directory of kubeadm empty. A mount point also stays.
func TestAdoptionFinalizingIgnoresAnEmptyDirectory(t *testing.T) {
	s := adoptionFinalized(t)
	s = s.after(t, s.next)
	s.files["/var/lib/kubelet/pki"] = sandbox.File{Mode: fs.ModeDir | 0o755}
	s.boot(t).requireEmptyPlan(s.next)
}

func TestAdoptionRollbackRestoresEveryFile(t *testing.T) {
	r := adoptionAbandoned(t).reference(t)
	if left := r.final.differences(r.before); len(left) > 0 {
		t.Errorf("the host differs from kubeadm's: %v", left)
	}
}
