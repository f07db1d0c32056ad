package rekey

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/kube"
)

// daemonRoller replaces the old pods of DaemonSets with OnDelete, and of all DaemonSets while a node is down. The pod on that
// node uses up the DaemonSet's maxUnavailable, so its rolling update stalls. The map has the nodes on which each DaemonSet has had a pod.
type daemonRoller map[kube.Workload]sets.Set[string]

// advance evicts one old pod of each DaemonSet whose pods on live nodes are all ready.
func (nodes daemonRoller) advance(ctx context.Context, api kubernetes.Interface, old map[kube.Workload]string, strategies map[kube.Workload]kube.Strategy) error {
	down, err := kube.SilentNodes(ctx, api)
	if err != nil {
		return err
	}
	for w, name := range old {
		if len(down) == 0 && !strategies[w].Manual {
			continue
		}
		settled := sets.KeySet(down)
		nodes[w] = nodes[w].Clone()
		err := kube.EachPod(ctx, api, w.Namespace, metav1.ListOptions{}, func(p *corev1.Pod) {
			if !kube.DaemonPod(p) || metav1.GetControllerOfNoCopy(p).Name != w.Name || p.Spec.NodeName == "" {
				return
			}
			if nodes[w].Insert(p.Spec.NodeName); kube.PodReady(p) {
				settled.Insert(p.Spec.NodeName)
			}
		})
		if err == nil && settled.IsSuperset(nodes[w]) {
			err = api.CoreV1().Pods(w.Namespace).EvictV1(ctx, &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: name}})
		}
		if err != nil {
			return fmt.Errorf("cannot restart %s: %w", w, err)
		}
	}
	return nil
}
