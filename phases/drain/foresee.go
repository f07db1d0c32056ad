package drain

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
)

// Foresee gives the pods of a node that a drain would wait for in vain, each with the reason: no
// time and no other pod's health lets them go.
func Foresee(ctx context.Context, api kubernetes.Interface, node string, budgets []policyv1.PodDisruptionBudget) ([]Pod, error) {
	pods, err := leaving(ctx, api, node)
	if err != nil {
		return nil, err
	}
	var out []Pod
	for _, p := range pods {
		why, err := keeps(p, budgets)
		if err != nil {
			return nil, err
		}
		if why != "" {
			out = append(out, Pod{Namespace: p.Namespace, Name: p.Name, UID: p.UID, Why: why})
		}
	}
	return out, nil
}

// keeps says why a pod can never be evicted; empty when it can (Kubernetes,
// pkg/registry/core/pod/storage: EvictionREST.Create).
func keeps(p corev1.Pod, budgets []policyv1.PodDisruptionBudget) (string, error) {
	switch {
	case p.DeletionTimestamp != nil:
		return "", nil
	case metav1.GetControllerOf(&p) == nil:
		return unowned, nil
	case p.Status.Phase == corev1.PodPending: // budgets are not asked
		return "", nil
	}
	var over []policyv1.PodDisruptionBudget
	for _, b := range budgets {
		if b.Namespace != p.Namespace {
			continue
		}
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		if err != nil {
			return "", fmt.Errorf("invalid selector in PodDisruptionBudget %s/%s: %w", b.Namespace, b.Name, err)
		}
		if selector.Matches(labels.Set(p.Labels)) {
			over = append(over, b)
		}
	}
	if len(over) > 1 {
		return fmt.Sprintf("%s (%q and %q)", overlapping, p.Namespace+"/"+over[0].Name, p.Namespace+"/"+over[1].Name), nil
	}
	for _, b := range Tight(over) {
		if always := over[0].Spec.UnhealthyPodEvictionPolicy; b.Never && (ready(p) || always == nil || *always != policyv1.AlwaysAllow) {
			return fmt.Sprintf("PodDisruptionBudget %s/%s requires all of its pods to stay available", b.Namespace, b.Name), nil
		}
	}
	return "", nil
}

func ready(p corev1.Pod) bool {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// Unmanaged reports whether the pod stays because no controller would recreate it.
func (p Pod) Unmanaged() bool { return p.Why == unowned }

const overlapping = "Kubernetes cannot evict a pod that matches more than one PodDisruptionBudget"

// Overlapping reports whether the pod stays because several PodDisruptionBudgets select it.
func (p Pod) Overlapping() bool { return strings.HasPrefix(p.Why, overlapping) }
