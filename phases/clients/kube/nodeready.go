package kube

import (
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// NodeReady returns nil if a Node is Ready, and the reason otherwise.
func NodeReady(n *corev1.Node) error {
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
			return nil
		}
		if c.Type == corev1.NodeReady {
			return errors.New(c.Reason + ": " + c.Message)
		}
	}
	return fmt.Errorf("node has no Ready condition yet")
}
