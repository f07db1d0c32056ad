package drain

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// The annotations with which a pod declares its local data disposable (Cluster Autoscaler FAQ, "What types of pods can
// prevent CA from removing a node?").
const (
	safeToEvict        = "cluster-autoscaler.kubernetes.io/safe-to-evict"
	safeToEvictVolumes = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"
)

// Verdict is what a pod's PodDisruptionBudget means for an extra replica.
type Verdict uint8

// Values of Verdict.
const (
	ExtraOptional Verdict = iota // the eviction does not depend on it
	ExtraNeeded                  // the budget allows the eviction only with it
	ExtraVetoed                  // the budget allows no eviction at any replica count
	ExtraUseless                 // the budget needs another replica, which would lack the pod's local data
)

// Forbids reports whether the pod gets no extra replica.
func (v Verdict) Forbids() bool { return v == ExtraVetoed || v == ExtraUseless }

// Judge returns the verdict of a pod's budget, and the name of that budget unless the verdict is ExtraOptional.
func (s *Surge) Judge(p *corev1.Pod, budgets []policyv1.PodDisruptionBudget) (Verdict, string) {
	return s.judge(p, budgets, 0)
}

// judge does not count the extra replicas that are already ready.
func (s *Surge) judge(p *corev1.Pod, budgets []policyv1.PodDisruptionBudget, extra int32) (Verdict, string) {
	over := matching(*p, budgets)
	if i := slices.IndexFunc(over, vetoes); i >= 0 {
		return ExtraVetoed, over[i].Name
	}
	if len(over) != 1 {
		return ExtraOptional, ""
	}
	status := over[0].Status
	switch {
	case status.ExpectedPods == 0, status.DisruptionsAllowed > extra:
		return ExtraOptional, ""
	case (s == nil || !s.LocalData) && localVolume(p) != "":
		return ExtraUseless, over[0].Name
	case status.CurrentHealthy >= status.DesiredHealthy:
		return ExtraNeeded, over[0].Name
	}
	return ExtraOptional, ""
}

// vetoes reports whether a budget allows no eviction at any replica count. An extra pod would still pass it, because the
// budget derives its minimum from the Deployment's scale.
func vetoes(b policyv1.PodDisruptionBudget) bool {
	least := b.Spec.MinAvailable
	return zero(b.Spec.MaxUnavailable) || least != nil && least.Type == intstr.String && scaled(least, 100) >= 100
}

// localVolume returns the name of a volume whose data stays on the pod's node, or "". Like kubectl drain, it counts every emptyDir.
func localVolume(p *corev1.Pod) string {
	if p.Annotations[safeToEvict] == "true" {
		return ""
	}
	disposable := strings.Split(p.Annotations[safeToEvictVolumes], ",")
	for _, v := range p.Spec.Volumes {
		if !slices.Contains(disposable, v.Name) && (v.EmptyDir != nil || v.HostPath != nil && writes(p, v.Name)) {
			return v.Name
		}
	}
	return ""
}

func writes(p *corev1.Pod, volume string) bool {
	return slices.ContainsFunc(slices.Concat(p.Spec.InitContainers, p.Spec.Containers), func(c corev1.Container) bool {
		return slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == volume && !m.ReadOnly })
	})
}
