package check

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// Displaced returns the nodes that lose pods because a plan changes their labels or taints.
func Displaced(planned []engine.Planned, seen cluster.Snapshot) map[string]kube.Displacement {
	out := map[string]kube.Displacement{}
	for s := range engine.Each(planned) {
		if d, ok := seen.Displaced[s.Key.Name]; ok && s.Key.Kind == resource.KindNode {
			out[s.Key.Name] = d
		}
	}
	return out
}

// displacesPods is false around a restore, which changes Nodes without evictions.
func displacesPods(in Input) bool {
	return in.Operation&(Restore|AfterRestore) == 0 && len(Displaced(in.Planned, in.Observed)) > 0
}

// displacedStuck reports the displaced pods that cannot be evicted.
func displacedStuck(ctx context.Context, in Input) []finding.Finding {
	if !displacesPods(in) {
		return nil
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	displaced, options := Displaced(in.Planned, in.Observed), drainOptions(in)
	options.Only = func(p *corev1.Pod) bool { return displaced[p.Spec.NodeName].Removes(p) }
	return foreseeStuck(ctx, in.Kube, options, slices.Sorted(maps.Keys(displaced)))
}

// nodesAfter returns the nodes of an inventory as a plan leaves them.
func nodesAfter(before []corev1.Node, inv inventory.Inventory, planned []engine.Planned) []*corev1.Node {
	nodes, platform := map[string]*corev1.Node{}, map[string]string{}
	for _, n := range before {
		if _, stays := inv.Get(n.Name); !stays {
			continue
		}
		if kube.CordonedByUs(&n) {
			n.Spec.Taints = slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeUnschedulable })
		}
		nodes[n.Name] = &n
		platform = map[string]string{corev1.LabelOSStable: n.Labels[corev1.LabelOSStable], corev1.LabelArchStable: n.Labels[corev1.LabelArchStable]}
	}
	for s := range engine.Each(planned) {
		want, ok := s.Want.(resource.Node)
		if !ok {
			continue
		}
		if nodes[want.Host] == nil { // Its kubelet will set these labels. The platform is assumed to be that of the others.
			nodes[want.Host] = &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: want.Host, Labels: maps.Clone(platform)}}
			nodes[want.Host].Labels[corev1.LabelHostname] = want.Host
		}
		nodes[want.Host] = kube.NodeAfter(nodes[want.Host], want)
	}
	return slices.Collect(maps.Values(nodes))
}
