package engine

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/apply"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
)

// daemonTimeout is how long the DaemonSet controller may take to delete a pod that no longer belongs on its node.
const daemonTimeout = 2 * time.Minute

func onlyNodes(steps []plan.Step) bool {
	return len(steps) > 0 && !slices.ContainsFunc(steps, func(s plan.Step) bool { return s.Key.Kind != resource.KindNode })
}

// updateNodes sets the labels and taints of nodes. Nodes that lose no pod by it come first, so that an evicted pod can
// move to a node that loses its taint, and does not move to an empty node that is about to get one. The others follow
// one at a time.
func (e *Env) updateNodes(ctx context.Context, phase string, steps []plan.Step, to event.Sink, done func(plan.Step)) error {
	displaced, err := e.displacements(ctx, phase, steps, to)
	if err != nil {
		return err
	}
	if len(displaced) == 0 {
		return apply.Cluster(ctx, e.Kube, phase, steps, to, done)
	}
	set := func(steps ...plan.Step) error {
		return apply.Cluster(ctx, e.Kube, phase, steps, to, func(plan.Step) {})
	}
	disruptive := func(s plan.Step) bool { return len(displaced[s.Key.Name].Pods) > 0 }
	if err := set(slices.DeleteFunc(slices.Clone(steps), disruptive)...); err != nil {
		return err
	}
	for _, s := range steps { // The steps must be reported in their order.
		if disruptive(s) {
			if err := e.displace(ctx, phase, s.Key.Name, displaced[s.Key.Name], to, func() error { return set(s) }); err != nil {
				return err
			}
		}
		done(s)
	}
	return nil
}

// displacements reads the effects again, because pods may have moved since the plan. It omits nodes that are not Ready,
// whose pods could not terminate.
func (e *Env) displacements(ctx context.Context, phase string, steps []plan.Step, to event.Sink) (out map[string]kube.Displacement, err error) {
	var want []resource.Node
	for _, s := range steps {
		if s.Verb != plan.Create {
			want = append(want, s.Want.(resource.Node))
		}
	}
	if len(want) == 0 {
		return nil, nil
	}
	err = health.Wait(ctx, []health.Condition{{Name: "workloads listed", Timeout: daemonTimeout, Every: time.Second, Check: func(ctx context.Context) error {
		nodes, err := e.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		out, err = kube.Displacements(ctx, e.Kube, slices.DeleteFunc(nodes.Items, func(n corev1.Node) bool { return kube.NodeReady(&n) != nil }), want)
		return err
	}}}, phase, to)
	return out, err
}

// displace evicts the pods that a change of a node would remove, and then makes the change. Unlike the deletions that
// Kubernetes would make, evictions respect PodDisruptionBudgets.
func (e *Env) displace(ctx context.Context, phase, node string, d kube.Displacement, to event.Sink, change func() error) error {
	eviction := e.eviction(phase, node, d.Removes)
	eviction.Run = func(ctx context.Context) error {
		if err := change(); err != nil {
			return err
		}
		return e.daemonsDeleted(ctx, phase, node, d, to)
	}
	return Rollout{Env: e, Phase: phase, Events: to}.Disrupt(ctx, eviction)
}

// daemonsDeleted waits until the displaced DaemonSet pods of a node no longer count for their PodDisruptionBudgets.
func (e *Env) daemonsDeleted(ctx context.Context, phase, node string, d kube.Displacement, to event.Sink) error {
	return health.Wait(ctx, []health.Condition{{Name: "DaemonSet pods deleted", Host: node, Timeout: daemonTimeout, Every: 250 * time.Millisecond,
		Check: func(ctx context.Context) error {
			pods, err := kube.NodePods(ctx, e.Kube, node)
			for _, p := range pods {
				if kube.DaemonPod(&p) && p.DeletionTimestamp == nil && d.Removes(&p) {
					return fmt.Errorf("pod %s/%s is still running", p.Namespace, p.Name)
				}
			}
			return err
		},
	}}, phase, to)
}
