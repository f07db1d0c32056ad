package drain

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/clients/kube"
)

// Obstacle is the kind of thing that keeps a pod on its node.
type Obstacle uint8

// Values of Obstacle.
const (
	Protected   Obstacle = iota // a PodDisruptionBudget
	Unowned                     // no controller would recreate the pod
	Admission                   // an admission webhook or policy rejects the eviction
	Shutdown                    // the kubelet has not stopped the containers or unmounted the volumes
	Finalizer                   // a finalizer holds a pod that the kubelet is done with
	Overlapping                 // several PodDisruptionBudgets match the pod
	Managed                     // an operator's PodDisruptionBudget, which the operator may relax after the cordon
	Stranded                    // a PodDisruptionBudget that needs a replacement pod, which no node can run
	Unreplaced                  // the replacement that was started first does not become ready
	Excluded                    // the eviction would cause an outage that the run's limits exclude
	LocalData                   // a PodDisruptionBudget that needs another replica, which would lack the pod's local data
)

// Has reports whether an obstacle of this kind keeps any pod.
func (e *StuckError) Has(o Obstacle) bool {
	return slices.ContainsFunc(e.Pods, func(p Pod) bool { return p.Obstacle == o })
}

// reason is why a pod is still on its node. The zero value means that it is gone.
type reason struct {
	text     string
	obstacle Obstacle
}

// terminating says what a deleted pod is waiting for.
func terminating(p corev1.Pod) reason {
	graceOver := p.DeletionGracePeriodSeconds != nil && *p.DeletionGracePeriodSeconds == 0
	if graceOver && len(p.Finalizers) > 0 {
		return reason{"is terminating, and waits for these finalizers: " + strings.Join(p.Finalizers, ", "), Finalizer}
	}
	if !kube.PodEnded(&p) {
		return reason{"is terminating", Shutdown}
	}
	var claims []string
	for _, v := range p.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			claims = append(claims, v.PersistentVolumeClaim.ClaimName)
		}
	}
	text := "has stopped, but the kubelet has not unmounted its volumes"
	if len(claims) > 0 {
		text += " (PVCs: " + strings.Join(claims, ", ") + ")"
	}
	return reason{text, Shutdown}
}
