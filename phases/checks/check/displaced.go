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
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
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

// strandedPods reports the workloads whose displaced pods no node accepts after the run. The rollout would evict them,
// and then wait for them in vain.
func strandedPods(ctx context.Context, in Input) ([]finding.Finding, error) {
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	volumes, err := kube.ReadVolumeReach(ctx, in.Kube)
	if err != nil {
		return nil, err
	}
	nodes := in.nodesAfter()
	var stranded []disruption.Workload
	for _, d := range Displaced(in.Planned, in.Observed) {
		for _, p := range d.Pods {
			w := disruption.OwnerOf(&p)
			if kube.DaemonPod(&p) || metav1.GetControllerOfNoCopy(&p) == nil || slices.Contains(stranded, w) {
				continue
			}
			if !slices.ContainsFunc(nodes, func(n *corev1.Node) bool { return kube.Accepts(n, &p) && volumes.Allows(n, &p) }) {
				stranded = append(stranded, w)
			}
		}
	}
	if len(stranded) == 0 {
		return nil, nil
	}
	slices.SortFunc(stranded, disruption.Workload.Compare)
	f := finding.Finding{Check: "displaced-pods", Severity: finding.SeverityError,
		Message: "the new taints evict pods of these workloads, and no other node matches their tolerations, node selectors and volumes: " + workloadNames(stranded),
		Remedy:  remedy.Do("give the pods a toleration first, or add nodes that accept them").Then("to evict them anyway, add --skip-check workloads")}
	awaited := func(w disruption.Workload) bool { return !in.Cluster.Spec.SkipsWait(spec.WorkloadsCheck, w.Target()) }
	if !slices.ContainsFunc(stranded, awaited) || in.Cluster.Spec.WorkloadTimeout() == 0 {
		f.Severity, f.Remedy = finding.SeverityWarning, nil
	}
	return []finding.Finding{f}, nil
}

func (in Input) nodesAfter() []*corev1.Node {
	return NodesAfter(in.Observed.Nodes.Items, in.Cluster.Inventory, in.Planned)
}

// NodesAfter returns the nodes of an inventory as a plan leaves them.
func NodesAfter(before []corev1.Node, inv inventory.Inventory, planned []engine.Planned) []*corev1.Node {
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
