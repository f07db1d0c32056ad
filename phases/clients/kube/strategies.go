package kube

import (
	"cmp"
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Strategy is how the controller of a workload responds to a restart.
type Strategy struct {
	// Manual is set if a new pod template does not replace all pods: with OnDelete, a partition, or a paused Deployment.
	Manual bool
	// AtOnce is the number of nodes on which a DaemonSet's rolling update stops pods at the same time. It is 0 for other
	// workloads, and for a DaemonSet that starts each new pod before it stops the old one.
	AtOnce int

	restartedAt string
}

// Replaces reports whether an earlier restart already makes the controller replace a pod.
func (s Strategy) Replaces(p *corev1.Pod) bool {
	return !s.Manual && s.restartedAt != "" && p.Annotations[restartedAnnotation] != s.restartedAt
}

// Strategies returns the strategy of each Deployment, DaemonSet and StatefulSet.
func (c *Client) Strategies(ctx context.Context) (map[Workload]Strategy, error) {
	out := map[Workload]Strategy{}
	add := func(kind string, m metav1.ObjectMeta, template corev1.PodTemplateSpec, s Strategy) {
		s.restartedAt = template.Annotations[restartedAnnotation]
		out[Workload{kind, m.Namespace, m.Name}] = s
	}
	all := metav1.ListOptions{}
	err := cmp.Or(
		Each(ctx, c.AppsV1().Deployments(metav1.NamespaceAll).List, all, func(d *appsv1.Deployment) {
			add("Deployment", d.ObjectMeta, d.Spec.Template, Strategy{Manual: d.Spec.Paused})
		}),
		Each(ctx, c.AppsV1().DaemonSets(metav1.NamespaceAll).List, all, func(d *appsv1.DaemonSet) {
			add("DaemonSet", d.ObjectMeta, d.Spec.Template, daemonStrategy(d))
		}),
		Each(ctx, c.AppsV1().StatefulSets(metav1.NamespaceAll).List, all, func(s *appsv1.StatefulSet) {
			update := s.Spec.UpdateStrategy
			partitioned := update.RollingUpdate != nil && update.RollingUpdate.Partition != nil && *update.RollingUpdate.Partition > 0
			add("StatefulSet", s.ObjectMeta, s.Spec.Template, Strategy{Manual: update.Type == appsv1.OnDeleteStatefulSetStrategyType || partitioned})
		}))
	if err != nil {
		return nil, fmt.Errorf("cannot list workloads: %w", err)
	}
	return out, nil
}

func daemonStrategy(d *appsv1.DaemonSet) Strategy {
	update := d.Spec.UpdateStrategy
	if update.Type == appsv1.OnDeleteDaemonSetStrategyType {
		return Strategy{Manual: true}
	}
	if update.RollingUpdate == nil || update.RollingUpdate.MaxUnavailable == nil {
		return Strategy{AtOnce: 1}
	}
	// The API server has validated the value, and requires 0 together with maxSurge.
	atOnce, _ := intstr.GetScaledValueFromIntOrPercent(update.RollingUpdate.MaxUnavailable, int(d.Status.DesiredNumberScheduled), true)
	return Strategy{AtOnce: atOnce}
}
