package apply

import (
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/phases/plan"
)

const schedulerManifest = "/etc/kubernetes/manifests/kube-scheduler.yaml"

func handBackScheduler() []plan.Step {
	back := resource.Handback{Host: "w-1", Unit: "kube-scheduler.service", Manifest: schedulerManifest,
		Paths: []string{"/etc/kubernetes/scheduler.conf", "/etc/kubernetes/added", "/etc/kubernetes/unrecorded"}}
	return []plan.Step{{Key: back.Key(), Verb: plan.Update, Want: back}}
}

// convertedScheduler is a host on which a unit has replaced the scheduler's static pod.
func convertedScheduler(t *testing.T) machine {
	t.Helper()
	m := newMachine(t)
	m.sh(t, `set -e; mkdir -p /etc/kubernetes/manifests /var/lib/clusterctl/kubeadm /var/lib/clusterctl/foreign/etc/kubernetes; cd /etc/kubernetes
echo ours >scheduler.conf; echo ours >added; echo theirs >unrecorded; cd /var/lib/clusterctl
echo pod >kubeadm/kube-scheduler.yaml; echo kubeadm >foreign/etc/kubernetes/scheduler.conf
printf '%s\n' /etc/kubernetes/added /etc/kubernetes/scheduler.conf >installed`)
	return m
}

func TestRollbackRestoresFilesAndCanBeRepeated(t *testing.T) {
	m := convertedScheduler(t)
	for range 2 {
		if err := Host(t.Context(), m, handBackScheduler(), func(plan.Step) {}); err != nil {
			t.Fatal(err)
		}
		const want = "./manifests/kube-scheduler.yaml:pod\n./scheduler.conf:kubeadm\n./unrecorded:theirs"
		if got := m.sh(t, "cd /etc/kubernetes && grep -r . . | sort"); got != want {
			t.Errorf("the host has:\n%s", got)
		}
	}
}

func TestRollbackKeepsAComponentWhoseManifestIsLost(t *testing.T) {
	m := convertedScheduler(t)
	m.sh(t, "rm /var/lib/clusterctl/kubeadm/kube-scheduler.yaml")
	err := Host(t.Context(), m, handBackScheduler(), func(plan.Step) {})
	if got := m.sh(t, "cat /etc/kubernetes/scheduler.conf"); err == nil || !strings.Contains(got, "ours") {
		t.Errorf("error %v, and scheduler.conf has %q", err, got)
	}
}
