package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	daemonPodTimeout = 15 * time.Minute // for a pod to stop, and for its successor to become ready
	daemonCreation   = time.Minute      // for the controller to create the successor
)

// ReplaceDaemonPods evicts pods of DaemonSets that are rolling, so that they follow the window instead of their own pace. The
// pods are listed by node. A pod whose eviction is refused is left to its controller.
func (r Rollout) ReplaceDaemonPods(ctx context.Context, pods map[string][]*corev1.Pod) error {
	var all []Disruption
	for _, node := range slices.Sorted(maps.Keys(pods)) {
		if h, ours := r.Cluster.Inventory.Get(node); ours {
			all = append(all, Disruption{Host: h, Canary: true, Titles: map[Action]string{Run: "replace the pods of DaemonSets"},
				Run: func(ctx context.Context) error { return r.replaceDaemonPods(ctx, node, pods[node]) }})
		}
	}
	return r.Roll(ctx, all)
}

func (r Rollout) replaceDaemonPods(ctx context.Context, node string, pods []*corev1.Pod) error {
	var replaced []health.Condition
	for _, p := range pods {
		eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name}, DeleteOptions: new(kube.Only(p.UID))}
		if kube.Deleted(r.Kube.CoreV1().Pods(p.Namespace).EvictV1(ctx, eviction)) == nil {
			replaced = append(replaced, r.daemonReplaced(node, p))
		}
	}
	if err := r.wait(ctx, replaced...); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// daemonReplaced holds when a node has another ready pod of the same DaemonSet. It also holds if the node has failed, or
// if the DaemonSet no longer wants a pod there.
func (r Rollout) daemonReplaced(node string, old *corev1.Pod) health.Condition {
	name, lastSeen := old.Namespace+"/"+metav1.GetControllerOfNoCopy(old).Name, time.Now()
	return health.Condition{Name: "DaemonSet " + name + " ready", Host: node, Timeout: daemonPodTimeout, Every: time.Second,
		Check: func(ctx context.Context) error {
			list, err := r.Kube.CoreV1().Pods(old.Namespace).List(ctx, metav1.ListOptions{FieldSelector: kube.OnNode(node)})
			if err != nil {
				return err
			}
			i := slices.IndexFunc(list.Items, func(p corev1.Pod) bool { return kube.OfDaemonSet(&p, name) && p.Spec.NodeName == node })
			switch {
			case i < 0 && time.Since(lastSeen) > timescale.Of(ctx, daemonCreation):
				return nil
			case i < 0:
				return errors.New("its controller has not created the new pod")
			case list.Items[i].UID != old.UID && kube.PodReady(&list.Items[i]):
				return nil
			}
			lastSeen = time.Now()
			if n, err := r.Kube.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{}); err == nil && kube.Silent(*n) {
				return nil
			}
			return fmt.Errorf("pod %s %s", list.Items[i].Name, kube.WhyNotReady(&list.Items[i]))
		},
		Remedy: func(context.Context) remedy.Steps {
			return remedy.Do("diagnose the DaemonSet").Run("clusterctl", "doctor", r.Cluster.Spec.Path, "--for", "daemonset/"+name)
		},
	}
}
