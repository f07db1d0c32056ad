package drain

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/kube"
)

// Foresee gives the pods of a node that a drain would wait for in vain, each with the reason: no
// time and no other pod's health lets them go.
func Foresee(ctx context.Context, api kubernetes.Interface, node string, budgets []policyv1.PodDisruptionBudget, o Options) ([]Pod, error) {
	pods, err := o.leaving(ctx, api, node)
	if err != nil {
		return nil, err
	}
	var out []Pod
	evicted := map[string]int32{} // by PodDisruptionBudget
	for _, p := range pods {
		if o.Awaits(&p) && kube.RunsToCompletion(&p) {
			continue
		}
		why := keeps(p, budgets)
		if why.text != "" && why.obstacle == Protected {
			if surges, err := o.relieves(ctx, api, &p, budgets); err != nil {
				return nil, err
			} else if surges {
				continue
			}
			why = o.explainLocalData(&p, budgets, why)
		}
		if over := matching(p, budgets); why.text == "" && o.Stranded != "" && len(over) == 1 && ready(p) && !toleratesControlPlanes(p) {
			name := p.Namespace + "/" + over[0].Name
			if evicted[name]++; evicted[name] > over[0].Status.DisruptionsAllowed {
				why = reason{fmt.Sprintf("PodDisruptionBudget %s needs a replacement for it, and %s", name, o.Stranded), Stranded}
			}
		}
		if why.text != "" {
			out = append(out, Pod{Namespace: p.Namespace, Name: p.Name, UID: p.UID, Why: why.text, Obstacle: why.obstacle})
		}
	}
	return out, nil
}

// explainLocalData adds to a budget's refusal that the pod's data rules out an extra replica, if it does.
func (o Options) explainLocalData(p *corev1.Pod, budgets []policyv1.PodDisruptionBudget, why reason) reason {
	if o.Surge == nil || kube.DeploymentOf(p) == "" {
		return why
	}
	if verdict, _ := o.Surge.Judge(p, budgets); verdict != ExtraUseless {
		return why
	}
	return reason{why.text + ", and an extra replica would lack the data in its volume " + localVolume(p), LocalData}
}

// keeps says why a pod can never be evicted; empty when it can (Kubernetes,
// pkg/registry/core/pod/storage: EvictionREST.Create).
func keeps(p corev1.Pod, budgets []policyv1.PodDisruptionBudget) reason {
	switch {
	case p.DeletionTimestamp != nil:
		return reason{}
	case kube.Standalone(&p):
		return reason{unowned, Unowned}
	case p.Status.Phase == corev1.PodPending: // budgets are not asked
		return reason{}
	}
	over := matching(p, budgets)
	if len(over) > 1 {
		return reason{fmt.Sprintf("Kubernetes cannot evict a pod that matches more than one PodDisruptionBudget (%q and %q)",
			p.Namespace+"/"+over[0].Name, p.Namespace+"/"+over[1].Name), Overlapping}
	}
	for _, b := range Tight(over) {
		if always := over[0].Spec.UnhealthyPodEvictionPolicy; b.Never && (ready(p) || always == nil || *always != policyv1.AlwaysAllow) {
			why := reason{fmt.Sprintf("PodDisruptionBudget %s/%s requires all of its pods to stay available", b.Namespace, b.Name), Protected}
			if kube.CustomResource(metav1.GetControllerOf(&p)) && kube.CustomResource(metav1.GetControllerOf(&over[0])) {
				why.obstacle = Managed
			}
			return why
		}
	}
	return reason{}
}

func toleratesControlPlanes(p corev1.Pod) bool {
	return slices.ContainsFunc(p.Spec.Tolerations, func(t corev1.Toleration) bool { return t.Key == "" || t.Key == "node-role.kubernetes.io/control-plane" })
}

// matching returns the budgets that select a pod. As in an eviction, an invalid selector selects nothing.
func matching(p corev1.Pod, budgets []policyv1.PodDisruptionBudget) []policyv1.PodDisruptionBudget {
	var over []policyv1.PodDisruptionBudget
	for _, b := range budgets {
		if b.Namespace != p.Namespace {
			continue
		}
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		if err == nil && selector.Matches(labels.Set(p.Labels)) {
			over = append(over, b)
		}
	}
	return over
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
func (p Pod) Unmanaged() bool { return p.Obstacle == Unowned }
