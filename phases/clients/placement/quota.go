package placement

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	resourcehelper "k8s.io/component-helpers/resource"

	"clusterctl/phases/clients/kube"
)

// quotas has, by namespace, the least amount of each resource that a ResourceQuota has left. It is negative if a quota
// was lowered below its use.
type quotas map[string]amounts

// readQuotas omits the quotas with scopes, which may not apply to a pod.
func readQuotas(ctx context.Context, api kubernetes.Interface) (quotas, error) {
	out := quotas{}
	err := kube.Each(ctx, api.CoreV1().ResourceQuotas(metav1.NamespaceAll).List, metav1.ListOptions{}, func(q *corev1.ResourceQuota) {
		if len(q.Spec.Scopes) > 0 || q.Spec.ScopeSelector != nil {
			return
		}
		if out[q.Namespace] == nil {
			out[q.Namespace] = amounts{}
		}
		for name, hard := range q.Status.Hard {
			left := hard.DeepCopy()
			left.Sub(q.Status.Used[name])
			if least, known := out[q.Namespace][name]; !known || thousandths(left) < least {
				out[q.Namespace][name] = thousandths(left)
			}
		}
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list ResourceQuotas: %w", err)
	}
	return out, nil
}

// charge returns what a pod counts against the quotas of its namespace, or nil if there are none.
func (q quotas) charge(p *corev1.Pod) amounts {
	if q[p.Namespace] == nil {
		return nil
	}
	out := amounts{corev1.ResourcePods: onePod, "count/pods": onePod}
	for name, quantity := range resourcehelper.PodRequests(p, resourcehelper.PodResourcesOptions{}) {
		out[name], out["requests."+name] = thousandths(quantity), thousandths(quantity)
	}
	for name, quantity := range resourcehelper.PodLimits(p, resourcehelper.PodResourcesOptions{}) {
		out["limits."+name] = thousandths(quantity)
	}
	return out
}

// admit reports whether the quotas allow a successor of a running pod, and a number of extra pods like it.
func (q quotas) admit(t *tenant, extra int64) bool {
	for name, charge := range t.charge {
		if left, limited := q[t.Namespace][name]; limited && charge > 0 && left < extra*charge {
			return false
		}
	}
	return true
}
