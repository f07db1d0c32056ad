package disruption

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/clients/placement"
)

// PredictRestart returns what happens to the workloads of the selected pods if their own controllers replace them.
func PredictRestart(ctx context.Context, api kubernetes.Interface, nodes placement.Nodes, restarted func(*corev1.Pod) bool) (Forecast, error) {
	ready := map[Workload][]*corev1.Pod{}
	room, err := placement.Read(ctx, api, nodes, func(p *corev1.Pod) {
		if w, serves := workloadOf(p); serves && !kube.DaemonPod(p) && kube.PodReady(p) && restarted(p) {
			ready[w] = append(ready[w], overlapFields(p))
		}
	})
	if err != nil {
		return nil, err
	}
	unavailable := map[Workload]int{}
	err = kube.Each(ctx, api.AppsV1().Deployments(metav1.NamespaceAll).List, metav1.ListOptions{}, func(d *appsv1.Deployment) {
		w := Workload{"apps/v1", "Deployment", d.Namespace, d.Name}
		unavailable[w] = stoppedFirst(d, len(ready[w]))
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list Deployments: %w", err)
	}
	out := Forecast{}
	for w, pods := range ready {
		out.addStranded(room, nodes, pods)
		node := pods[0].Spec.NodeName
		switch stopped, isDeployment := unavailable[w]; {
		case !isDeployment && len(pods) == 1:
			out.add(node, Down, w)
		case isDeployment && stopped >= len(pods):
			out.add(node, Strategy, w)
		case isDeployment && stopped == 0 && room.Beside(pods[0]) == placement.OverQuota:
			out.add(node, Stalls, w)
		}
	}
	return out, nil
}

// stoppedFirst returns how many of its replicas a Deployment stops before a new one is ready.
func stoppedFirst(d *appsv1.Deployment, replicas int) int {
	rolling := d.Spec.Strategy.RollingUpdate
	switch {
	case d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType:
		return replicas
	case rolling == nil:
		return 0
	}
	stopped, _ := intstr.GetScaledValueFromIntOrPercent(rolling.MaxUnavailable, replicas, false) // An invalid value counts as zero.
	if extra, err := intstr.GetScaledValueFromIntOrPercent(rolling.MaxSurge, replicas, true); err == nil && extra == 0 {
		return max(stopped, 1)
	}
	return stopped
}
