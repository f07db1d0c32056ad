package main

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	podutils "sigs.k8s.io/karpenter/pkg/utils/pod"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// podsByNode is the name of a cache index.
const podsByNode = "spec.nodeName"

// usage is what needs a host.
type usage struct {
	pods    bool   // it runs a pod that does not belong to the node
	awaited string // a pod that upgradePolicy.waitForPods selects
	volume  string // a bound volume that exists only there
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
		u.pods = true
		if slices.ContainsFunc(s.config.WaitForPods, func(w scaling.PodSelector) bool { return selects(w, &p) }) {
			u.awaited = max(u.awaited, "Pod "+p.Namespace+"/"+p.Name)
		}
	}
	return u, err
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
