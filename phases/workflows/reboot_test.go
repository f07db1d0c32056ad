package workflows

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/workflows/reboot"
)

func TestRebootRefusesHostsThatAreNotMembers(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	show := func(reboot.Plan) error { return nil }
	workflowtest.RequireError(t, reboot.Preview(t.Context(), o, reboot.Request{Hosts: []string{"other"}}, show), `unknown host "other"`)
	o.Spec.Spec.Workers[0].Hosts[0].Name = "other"
	workflowtest.RequireError(t, reboot.Preview(t.Context(), o, reboot.Request{}, show), "; apply the spec before rebooting: clusterctl up "+o.Spec.Path)
}

func TestRebootRepeatsItsChecksUnderTheLock(t *testing.T) {
	o, p, hosts := workflowtest.Living(t)
	o.Spec.Spec.ControlPlane.Schedulable = new(true) // A cluster's only schedulable node is not drained.
	p.Answer = func(string) error {
		if slices.ContainsFunc(p.Found, finding.Finding.Blocks) {
			t.Errorf("findings before the prompt: %v", p.Found)
		}
		hosts.Store(workflowtest.CP, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "unmanaged"}, Spec: corev1.PodSpec{NodeName: workflowtest.Worker},
			Status: corev1.PodStatus{Phase: corev1.PodRunning},
		})
		return nil
	}
	_, err := reboot.Hosts(t.Context(), o, reboot.Request{Hosts: []string{workflowtest.Worker}}, func(reboot.Plan) error { return nil })
	workflowtest.RequireError(t, err, "pod shop/unmanaged blocks the drain")
	if len(p.Asked) != 1 || !slices.ContainsFunc(p.Found, func(f finding.Finding) bool { return f.Code == "budgets" && f.Blocks() }) {
		t.Errorf("prompts %q, findings %v", p.Asked, p.Found)
	}
	if progress, err := o.State.Reboot(); err != nil || len(progress.Hosts) > 0 {
		t.Errorf("a host was started: %+v, %v", progress, err)
	}
}
