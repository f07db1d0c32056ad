package drain

import (
	"context"
	"fmt"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes"
)

// Budget is a disruption budget that lets no pod go.
type Budget struct {
	Namespace, Name string
	Never           bool // not even when all its pods are healthy
	Why             string
}

// Budgets asks for the disruption budgets of all namespaces.
func Budgets(ctx context.Context, api kubernetes.Interface) ([]policyv1.PodDisruptionBudget, error) {
	list, err := api.PolicyV1().PodDisruptionBudgets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list PodDisruptionBudgets: %w", err)
	}
	return list.Items, nil
}

// Tight gives the budgets that allow no eviction now. Those that will never allow one are marked:
// waiting does not help them.
func Tight(budgets []policyv1.PodDisruptionBudget) []Budget {
	var out []Budget
	for _, b := range budgets {
		st := b.Status
		if st.DisruptionsAllowed > 0 || st.ExpectedPods == 0 {
			continue
		}
		never := st.DesiredHealthy >= st.ExpectedPods || zero(b.Spec.MaxUnavailable)
		why := fmt.Sprintf("has %d of %d pods healthy, and at least %d must remain healthy after an eviction", st.CurrentHealthy, st.ExpectedPods, st.DesiredHealthy)
		if never {
			why = fmt.Sprintf("requires %d of %d pods to be healthy", st.DesiredHealthy, st.ExpectedPods)
		}
		out = append(out, Budget{b.Namespace, b.Name, never, why})
	}
	return out
}

func zero(v *intstr.IntOrString) bool { return v != nil && scaled(v, 100) == 0 }

// scaled resolves a number or a percentage that the API server has validated, and rounds down.
func scaled(v *intstr.IntOrString, total int) int {
	n, _ := intstr.GetScaledValueFromIntOrPercent(v, total, false)
	return n
}
