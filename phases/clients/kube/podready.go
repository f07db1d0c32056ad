package kube

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// PodReady reports whether a pod is Ready and is not being deleted.
func PodReady(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// WhyNotReady says why a pod is not ready. The result follows the pod's name in a sentence.
func WhyNotReady(p *corev1.Pod) string {
	switch {
	case p.DeletionTimestamp != nil && len(p.Finalizers) > 0:
		return "is terminating, and waits for these finalizers: " + strings.Join(p.Finalizers, ", ")
	case p.DeletionTimestamp != nil:
		return "is terminating"
	}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return "cannot be scheduled: " + cmp.Or(c.Message, c.Reason)
		}
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		switch s := c.State; {
		case s.Waiting != nil && s.Waiting.Reason != "PodInitializing":
			return fmt.Sprintf("is not ready: container %s is in state %s", c.Name, strings.TrimSuffix(s.Waiting.Reason+": "+s.Waiting.Message, ": "))
		case s.Terminated != nil && s.Terminated.ExitCode != 0:
			return fmt.Sprintf("is not ready: container %s exited with code %d", c.Name, s.Terminated.ExitCode)
		case s.Running != nil && !c.Ready:
			return fmt.Sprintf("is not ready: container %s is running, but has not passed its readiness check", c.Name)
		}
	}
	for _, gate := range p.Spec.ReadinessGates {
		passed := func(c corev1.PodCondition) bool {
			return c.Type == gate.ConditionType && c.Status == corev1.ConditionTrue
		}
		if p.Status.Phase == corev1.PodRunning && !slices.ContainsFunc(p.Status.Conditions, passed) {
			return fmt.Sprintf("is not ready: its readiness gate %s is not true", gate.ConditionType)
		}
	}
	return "is not ready: its phase is " + string(p.Status.Phase)
}
