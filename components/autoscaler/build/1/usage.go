package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	podutils "sigs.k8s.io/karpenter/pkg/utils/pod"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// podsByNode is the name of a cache index.
const podsByNode = "spec.nodeName"

// usage is what needs a host.
type usage struct {
	pods   []corev1.Pod // those that do not belong to the node
	volume string       // a bound volume that exists only there
	keep   string       // why the host must not be scaled down
}

func (s *supervisor) usage(ctx context.Context, volumes []corev1.PersistentVolume) (u usage, err error) {
	names := []string{s.machine.Name}
	if s.node != nil {
		names = append(names, s.node.Labels[corev1.LabelHostname])
	}
	for _, v := range volumes {
		if v.Status.Phase == corev1.VolumeBound && onlyOn(v, names) {
			u.volume = max(u.volume, "PersistentVolume "+v.Name)
		}
	}
	var pods corev1.PodList
	err = s.cached.List(ctx, &pods, client.MatchingFields{podsByNode: s.machine.Name})
	for _, p := range pods.Items {
		if podutils.IsTerminal(&p) || podutils.IsOwnedByDaemonSet(&p) || podutils.IsOwnedByNode(&p) {
			continue
		}
		u.pods = append(u.pods, p)
		if metav1.GetControllerOfNoCopy(&p) == nil || slices.ContainsFunc(s.config.WaitForPods, func(w scaling.PodSelector) bool { return selects(w, &p) }) {
			u.keep = max(u.keep, "Pod "+p.Namespace+"/"+p.Name)
		}
	}
	u.keep = cmp.Or(u.volume, u.keep, s.quarantine())
	return u, err
}

// quarantine returns the operator's cordon or taint, which the host would lose with its Node.
func (s *supervisor) quarantine() string {
	if s.node == nil {
		return ""
	}
	if s.node.Spec.Unschedulable && s.node.Annotations["clusterctl/cordoned"] == "" {
		return "a cordon"
	}
	for _, t := range s.node.Spec.Taints {
		domain, _, _ := strings.Cut(t.Key, "/")
		automatic := slices.Contains([]string{"node.kubernetes.io", "node.cloudprovider.kubernetes.io", "karpenter.sh"}, domain) || strings.HasSuffix(t.Key, "/agent-not-ready")
		if !automatic && !slices.ContainsFunc(s.host.Installed.Taints, func(own corev1.Taint) bool { return own.MatchTaint(&t) }) {
			return "the taint " + t.Key
		}
	}
	return ""
}

// obstacle returns why the host's drain is stuck, or "".
func (s *supervisor) obstacle(ctx context.Context) (out string, err error) {
	var budgets policyv1.PodDisruptionBudgetList
	if err := s.cached.List(ctx, &budgets); err != nil || time.Since(s.since) < stuckAfter {
		return s.host.Failure, err
	}
	for _, p := range s.use.pods {
		if time.Since(s.since) > s.machine.StartTimeout {
			out = max(out, fmt.Sprintf("%sPod %s/%s is still on the node", scaling.CannotDrain, p.Namespace, p.Name))
		}
		for _, b := range budgets.Items {
			selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
			if err == nil && p.DeletionTimestamp == nil && b.Namespace == p.Namespace && b.Status.DisruptionsAllowed == 0 && selector.Matches(labels.Set(p.Labels)) {
				out = max(out, fmt.Sprintf("%sPodDisruptionBudget %s/%s allows no eviction", scaling.CannotDrain, b.Namespace, b.Name))
			}
		}
	}
	return out, nil
}

func selects(w scaling.PodSelector, p *corev1.Pod) bool {
	selector, err := labels.Parse(w.Selector)
	return err == nil && (w.Namespace == "" || w.Namespace == p.Namespace) && selector.Matches(labels.Set(p.Labels))
}

// onlyOn reports whether a volume's node affinity names the node. Each driver of local volumes uses its own label for that.
func onlyOn(v corev1.PersistentVolume, names []string) bool {
	if v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
		return false
	}
	for _, term := range v.Spec.NodeAffinity.Required.NodeSelectorTerms {
		for _, r := range slices.Concat(term.MatchExpressions, term.MatchFields) {
			if r.Operator == corev1.NodeSelectorOpIn && slices.ContainsFunc(r.Values, func(value string) bool { return slices.Contains(names, value) }) {
				return true
			}
		}
	}
	return false
}
