package rekey

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/pki"
	"clusterctl/provision/event"
)

// hastenDaemons replaces the old pods of the DaemonSets whose own rolling update is narrower than the spec's window. By
// default, a DaemonSet updates one node at a time. Its controller replaces the pods that are not ready at once.
func (o *Rotator) hastenDaemons(ctx context.Context, e *access.Clients, strategies map[kube.Workload]kube.Strategy, since time.Time, to event.Sink) error {
	width, err := o.Width(e.Cluster)
	if err != nil || width == 1 {
		return err
	}
	pods := map[string][]*corev1.Pod{}
	err = e.Kube.EachDistrusting(ctx, e.Cluster.Secrets.Chains(pki.ClusterCA), since, func(w kube.Workload, p *corev1.Pod) {
		if atOnce := strategies[w].AtOnce; atOnce > 0 && atOnce < width && kube.PodReady(p) {
			identity := metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name, UID: p.UID, OwnerReferences: p.OwnerReferences}
			pods[p.Spec.NodeName] = append(pods[p.Spec.NodeName], &corev1.Pod{ObjectMeta: identity})
		}
	})
	if err != nil || len(pods) == 0 {
		return err
	}
	return o.ReplaceDaemonPods(ctx, pods, to)
}
