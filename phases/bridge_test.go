package phases_test

import (
	"maps"
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/flannel"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
)

func TestBridgeRepairPrecedesARolloutUnlessItDependsOnIt(t *testing.T) {
	const broken, subnet = "worker-2", "10.244.2.0/24"
	secrets := phasetest.NewSecrets(t)
	running := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 2, ""), secrets)
	changed := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 2, "  kubernetes: {kubeletConfig: {maxPods: 50}}\n"), secrets)
	installed := phasetest.Installed(t, running)
	for name, c := range map[string]struct {
		overlay  flannel.Overlay
		stopped  string
		notReady bool
		first    bool
	}{
		"OnlyTheBridge":     {overlay: flannel.Overlay{Subnet: netip.MustParsePrefix(subnet), MAC: "02:00:00:00:00:02"}, first: true},
		"OtherPodCIDR":      {overlay: flannel.Overlay{Subnet: netip.MustParsePrefix("10.244.9.0/24"), MAC: "02:00:00:00:00:02"}},
		"NoSubnetFile":      {overlay: flannel.Overlay{MAC: "02:00:00:00:00:02"}},
		"NoVXLANDevice":     {overlay: flannel.Overlay{Subnet: netip.MustParsePrefix(subnet)}},
		"StoppedContainerd": {overlay: flannel.Overlay{Subnet: netip.MustParsePrefix(subnet), MAC: "02:00:00:00:00:02"}, stopped: "containerd.service"},
		"NodeIsNotReady":    {overlay: flannel.Overlay{Subnet: netip.MustParsePrefix(subnet), MAC: "02:00:00:00:00:02"}, notReady: true},
	} {
		t.Run(name, func(t *testing.T) {
			seen := cluster.Snapshot{Facts: maps.Clone(installed), Reports: phasetest.ReportsOf(phasetest.Runs(running)), Nodes: &corev1.NodeList{}}
			for _, h := range running.Inventory.Hosts {
				ready := corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionTrue}
				if h.Name == broken && c.notReady {
					ready.Status = corev1.ConditionFalse
				}
				seen.Nodes.Items = append(seen.Nodes.Items, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: h.Name},
					Spec: corev1.NodeSpec{PodCIDR: subnet}, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{ready}}})
			}
			report := seen.Reports[broken]
			report.Flannel = &flannel.State{IPv4: c.overlay, Detached: 1}
			seen.Reports[broken] = report
			delete(seen.Facts, resource.Unit{Host: broken, Name: c.stopped}.Key())

			model := phasetest.Resolve(t, changed, seen)
			steps := phasetest.StepsOf(phasetest.PlanOf(t, model, phases.Up(), model.Facts))
			restartsKubelet := func(s plan.Step) bool { return s.Key.Name == "kubelet.service" }
			repair := slices.IndexFunc(steps, func(s plan.Step) bool { return s.Key.Kind == resource.KindBridge })
			if repair < 0 {
				t.Fatal("the plan does not repair the bridge")
			}
			before, after := slices.ContainsFunc(steps[:repair], restartsKubelet), slices.ContainsFunc(steps[repair:], restartsKubelet)
			if before == c.first || after != c.first {
				t.Errorf("kubelets restart before the repair: %t, after it: %t; want the repair first: %t", before, after, c.first)
			}
		})
	}
}
