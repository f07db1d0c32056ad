package disruption

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"clusterctl/phases/clients/kube"
)

// NotRecoveredError reports a workload that has fewer ready replicas than before a node was disrupted.
type NotRecoveredError struct {
	Workload    Workload
	Ready, Want int
	Pod         *corev1.Pod // a pod that is not ready; nil if the controller has not created it
}

func (e *NotRecoveredError) Error() string {
	text := fmt.Sprintf("%s has %d of %d replicas ready", e.Workload, e.Ready, e.Want)
	if e.Workload.is("DaemonSet") {
		text = fmt.Sprintf("%s has no ready pod on this node", e.Workload)
	}
	if e.Pod == nil {
		return text + "; its controller has not created the missing pod"
	}
	if kube.PodReady(e.Pod) {
		return fmt.Sprintf("%s; pod %s has not restarted since the reboot", text, e.Pod.Name)
	}
	return fmt.Sprintf("%s, and pod %s %s", text, e.Pod.Name, kube.WhyNotReady(e.Pod))
}

// lastWarning returns the newest warning event of a pod, such as a volume that does not attach, or "".
func lastWarning(ctx context.Context, api *kube.Client, p *corev1.Pod) string {
	selector := fields.Set{"involvedObject.uid": string(p.UID), "type": corev1.EventTypeWarning}.String()
	list, err := api.CoreV1().Events(p.Namespace).List(ctx, metav1.ListOptions{FieldSelector: selector})
	if err != nil || len(list.Items) == 0 {
		return ""
	}
	last := slices.MaxFunc(list.Items, func(a, b corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })
	return fmt.Sprintf("last warning of pod %s: %s", p.Name, last.Reason+": "+last.Message)
}
