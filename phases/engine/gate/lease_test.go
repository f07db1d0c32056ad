package gate_test

import (
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// A restore sets the Ready heartbeat back to before the kubelet's start. The Lease then decides.
func TestRestoredNodeIsReadyIfKubeletRenewsLease(t *testing.T) {
	started := time.Unix(1796158200, 0)
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""))
	worker := inv.Workers()[0].Name
	h := hosttest.NewFake(worker)
	h.Handle(hosttest.Print("Id=kubelet.service\nActiveState=active\nNRestarts=0\nBegan=100\n\nticks=6100\ninvocation:kubelet.service=1796158200\nnow=1796158260\n"), "sh")
	e, err := engine.NewEnv(phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t)), host.NewPool(inv, func(inventory.Host) host.Host { return h }), phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		renewed time.Duration
		status  corev1.ConditionStatus
		want    bool
	}{
		{50 * time.Second, corev1.ConditionTrue, true},
		{50 * time.Second, corev1.ConditionFalse, false},
		{time.Second, corev1.ConditionTrue, false},
		{-time.Hour, corev1.ConditionTrue, false},
	} {
		e.Kube = &kube.Client{Interface: fake.NewClientset(
			&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: worker}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{
				{Type: corev1.NodeReady, Status: c.status, LastHeartbeatTime: metav1.NewTime(started.Add(-time.Hour))},
			}}},
			&coordinationv1.Lease{
				ObjectMeta: metav1.ObjectMeta{Name: worker, Namespace: corev1.NamespaceNodeLease},
				Spec:       coordinationv1.LeaseSpec{RenewTime: new(metav1.NewMicroTime(started.Add(c.renewed)))},
			})}
		ready := false
		for _, gate := range phases.Up()[len(phases.Up())-1].Gates(e) {
			if gate.Host == worker && strings.HasPrefix(gate.Name, "node Ready") {
				ready = gate.Check(t.Context()) == nil
			}
		}
		if ready != c.want {
			t.Errorf("Ready=%s, Lease renewed %s after the start: gate passes = %t", c.status, c.renewed, ready)
		}
	}
}
