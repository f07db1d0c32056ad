package check

import (
	"context"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/clients/placement"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
)

// placementNodes returns no nodes if they are unknown.
func placementNodes(in Input) placement.Nodes {
	if in.Observed.Nodes == nil {
		return placement.Nodes{}
	}
	return PlacementNodes(in.Cluster, in.Observed.Nodes.Items, in.Planned)
}

// PlacementNodes returns the nodes before and after a plan.
func PlacementNodes(c *cluster.Model, before []corev1.Node, planned []engine.Planned) (out placement.Nodes) {
	for i := range before {
		out.Before = append(out.Before, &before[i])
	}
	out.After = slices.DeleteFunc(nodesAfter(before, c.Inventory, planned), func(n *corev1.Node) bool { return c.OnStandby(n.Name) })
	slices.SortFunc(out.After, func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, h := range c.Inventory.Nodes() {
		if c.OnStandby(h.Name) { // The autoscaler starts it for a pod that it accepts.
			blank := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: h.Name, Labels: map[string]string{corev1.LabelHostname: h.Name, corev1.LabelOSStable: "linux"}}}
			out.After = append(out.After, kube.NodeAfter(blank, kubernetes.Node(c.Node(h)).(resource.Node)))
		}
	}
	out.Open = slices.DeleteFunc(slices.Clone(out.After), func(n *corev1.Node) bool {
		down := len(n.Status.Conditions) > 0 && kube.NodeReady(n) != nil
		return down || n.Spec.Unschedulable && !kube.CordonedByUs(n)
	})
	return out
}

// drainGroups returns the nodes that are without pods at the same time: those that leave the cluster, and as many others as
// maxUnavailable allows.
func drainGroups(in Input, drained map[string]bool) (groups [][]string) {
	if in.Observed.Nodes == nil {
		return nil // The room is unknown.
	}
	limits, _ := engine.Limits(in.Cluster) // The spec is valid, and zero limits drain one node at a time.
	leaving := maps.Clone(drained)
	var group []inventory.Host
	for _, h := range in.Cluster.ByZone() {
		if delete(leaving, h.Name); !drained[h.Name] {
			continue
		}
		if len(group) == 0 || !limits.Admits(group, h) {
			group, groups = nil, append(groups, nil)
		}
		group, groups[len(groups)-1] = append(group, h), append(groups[len(groups)-1], h.Name)
	}
	return append(groups, slices.Sorted(maps.Keys(leaving)))
}

// drainOptions returns the options for the forecast of a drain. It reads the room only if a budget depends on a surge.
func drainOptions(in Input) drain.Options {
	o := in.Evacuation("")
	if o.Surge == nil {
		return o
	}
	var reading fanout.Mutex
	var room *placement.Room
	o.Surge.Fits = func(ctx context.Context, p *corev1.Pod) (fits bool, err error) {
		reading.Lock()
		defer reading.Unlock()
		if room == nil {
			if room, err = placement.Read(ctx, in.Kube, placementNodes(in), nil); err != nil {
				room = nil
				return false, err
			}
		}
		return room.Beside(p) == placement.Placed, nil
	}
	return o
}

// Opening returns the nodes that the run adds, labels or taints, as it leaves them. It returns none if the run stops pods,
// because a workload that already lacks a replica must then not lose another.
func Opening(in Input) []*corev1.Node {
	if in.Observed.Nodes == nil || stopsPods(in) {
		return nil
	}
	changed := map[string]bool{}
	for s := range engine.Each(in.Planned) {
		if want, ok := s.Want.(resource.Node); ok {
			changed[want.Host] = true
		}
	}
	return slices.DeleteFunc(nodesAfter(in.Observed.Nodes.Items, in.Cluster.Inventory, in.Planned), func(n *corev1.Node) bool { return !changed[n.Name] })
}
