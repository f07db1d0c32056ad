package gate_test

import (
	"slices"
	"strings"
	"testing"
	"time"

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

// TestTheLastPhaseAsksAHostOnceWhenItsUnitsWereStarted: whether its node is Ready since, and whether they stay.
func TestTheLastPhaseAsksAHostOnceWhenItsUnitsWereStarted(t *testing.T) {
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""))
	worker := inv.Workers()[0]
	h := hosttest.NewFake(worker.Name)
	h.Handle(hosttest.Print("Id=kubelet.service\nActiveState=active\nNRestarts=0\n\nId=flanneld.service\nActiveState=activating\nNRestarts=9\n\n"+
		"invocation:kubelet.service=1796158221.5\ninvocation:flanneld.service=1796158222.5\nnow=1796158223.5\n"), "sh")
	e, err := engine.NewEnv(phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t)), host.NewPool(inv, func(inventory.Host) host.Host { return h }), phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	e.Kube = &kube.Client{Interface: fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: worker.Name}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{
		{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.NewTime(time.Unix(1796158300, 0))},
	}}})}
	verify := phases.Up()[len(phases.Up())-1]
	var told []string
	for _, c := range verify.Gates(e) {
		if c.Host != worker.Name {
			continue
		}
		if err := c.Check(t.Context()); err != nil {
			told = append(told, err.Error())
		}
	}
	asked := slices.DeleteFunc(h.Commands(), func(c hosttest.Recorded) bool { return !strings.Contains(c.Args[2], "NRestarts") })
	if len(asked) != 1 {
		t.Errorf("asked %d times, want once", len(asked))
	}
	if !slices.ContainsFunc(told, func(s string) bool {
		return strings.Contains(s, "flanneld is in a crash loop: systemd has restarted it ") &&
			strings.HasSuffix(s, "; read the log on the host: journalctl -u flanneld.service")
	}) {
		t.Errorf("a crash loop is not told of: %q", told)
	}
}
