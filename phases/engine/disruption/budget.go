package disruption

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"clusterctl/phases/clients/kube"
)

// budget is a PodDisruptionBudget that covers all pods of a stateful workload.
type budget struct {
	name    string
	healthy int     // the pods that must stay ready; unlimited if that is unknown
	others  perNode // the ready pods of other workloads that it covers
}

// readBudgets sets the budget of each stateful workload that has one.
func readBudgets(ctx context.Context, api *kube.Client, all []replicas) error {
	byNamespace := map[string][]policyv1.PodDisruptionBudget{}
	for i := range all {
		r := &all[i]
		if !r.stateful() {
			continue
		}
		if _, listed := byNamespace[r.Namespace]; !listed {
			list, err := api.PolicyV1().PodDisruptionBudgets(r.Namespace).List(ctx, metav1.ListOptions{})
			if err != nil {
				return fmt.Errorf("cannot list PodDisruptionBudgets in namespace %s: %w", r.Namespace, err)
			}
			byNamespace[r.Namespace] = list.Items
		}
		if err := r.chooseBudget(ctx, api, byNamespace[r.Namespace]); err != nil {
			return err
		}
	}
	return nil
}

// chooseBudget finds the workload's budget among those of its namespace.
func (r *replicas) chooseBudget(ctx context.Context, api *kube.Client, budgets []policyv1.PodDisruptionBudget) error {
	var covering []*policyv1.PodDisruptionBudget
	var selector labels.Selector
	for i := range budgets {
		s, err := metav1.LabelSelectorAsSelector(budgets[i].Spec.Selector)
		if err == nil && len(r.pods) > 0 && !slices.ContainsFunc(r.pods, func(p corev1.Pod) bool { return !s.Matches(labels.Set(p.Labels)) }) {
			covering, selector = append(covering, &budgets[i]), s
		}
	}
	if len(covering) == 0 {
		return nil
	}
	b := covering[0]
	r.budget = &budget{name: b.Name, healthy: unlimited}
	if len(covering) > 1 || !evaluated(b) { // The API server refuses evictions in both cases.
		return nil
	}
	r.budget.healthy = int(b.Status.DesiredHealthy)
	if int(b.Status.ExpectedPods) <= len(r.pods) {
		return nil
	}
	err := kube.EachPod(ctx, api, r.Namespace, metav1.ListOptions{LabelSelector: selector.String()}, func(p *corev1.Pod) {
		if OwnerOf(p) != r.Workload && kube.PodReady(p) {
			r.budget.others.add(p.Spec.NodeName)
		}
	})
	if err != nil {
		return fmt.Errorf("cannot list the pods of PodDisruptionBudget %s/%s: %w", b.Namespace, b.Name, err)
	}
	return nil
}

// evaluated reports whether the status of a budget describes its spec. The disruption controller cannot evaluate
// maxUnavailable or a percentage for a custom resource without a scale subresource.
func evaluated(b *policyv1.PodDisruptionBudget) bool {
	allowed := meta.FindStatusCondition(b.Status.Conditions, policyv1.DisruptionAllowedCondition)
	failed := allowed != nil && allowed.Reason == policyv1.SyncFailedReason
	return !failed && b.Status.ObservedGeneration >= b.Generation && b.Status.ExpectedPods > 0
}
