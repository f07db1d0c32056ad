package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
)

const agentTimeout = 3 * time.Minute // for the DaemonSet's controller and the kubelet to remove a pod

// agentSet is the DaemonSet of a CNI other than flannel.
type agentSet struct {
	Rollout
	set   *appsv1.DaemonSet
	ready func(*Env, inventory.Host) []health.Condition
}

// ReplaceAgents replaces the CNI's pods on some nodes. ready holds when a node's new pod works.
func (r Rollout) ReplaceAgents(ctx context.Context, nodes []string, ready func(*Env, inventory.Host) []health.Condition) error {
	namespace, name, _ := strings.Cut(r.Cluster.Spec.Spec.Network.Agent(), "/")
	set, err := r.Kube.AppsV1().DaemonSets(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	var all []Disruption
	for one := range slices.Chunk(nodes, 1) {
		all = append(all, agentSet{r, set, ready}.replacement(one))
	}
	return r.Roll(ctx, all)
}

func (a agentSet) title() string { return a.set.Namespace + "/" + a.set.Name }

// replacement replaces the pods of some nodes as a disruption of the first one.
func (a agentSet) replacement(nodes []string) Disruption {
	h, _ := a.Cluster.Inventory.Get(nodes[0])
	title := "replace the pod of DaemonSet " + a.title()
	if len(nodes) > 1 {
		title += " on all nodes"
	}
	return Disruption{Host: h, Titles: map[Action]string{Run: title},
		Run: func(ctx context.Context) error { return a.replace(ctx, nodes) }, Gates: func() []health.Condition { return a.gates(nodes) }}
}

func (a agentSet) gates(nodes []string) []health.Condition {
	return eachHost(a.Env, plan.Batch{Hosts: nodes}, a.ready)
}

func (a agentSet) list(ctx context.Context) ([]corev1.Pod, error) {
	list, err := a.Kube.CoreV1().Pods(a.set.Namespace).List(ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(a.set.Spec.Selector)})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !metav1.IsControlledBy(&p, a.set) }), nil
}

// replace deletes the agents of some nodes, and waits until they are gone. The controller must have seen the current
// template before, or it would recreate the previous pods.
func (a agentSet) replace(ctx context.Context, nodes []string) error {
	var old []corev1.Pod
	err := a.wait(ctx, health.Condition{Name: "DaemonSet " + a.title() + " processed", Timeout: agentTimeout, Check: func(ctx context.Context) error {
		set, err := a.Kube.AppsV1().DaemonSets(a.set.Namespace).Get(ctx, a.set.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if set.Status.ObservedGeneration < set.Generation {
			return errors.New("its controller has not processed the change yet")
		}
		old, err = a.list(ctx)
		return err
	}})
	if err != nil {
		return err
	}
	var gone []health.Condition
	for _, p := range old {
		if !slices.Contains(nodes, p.Spec.NodeName) {
			continue
		}
		pods := a.Kube.CoreV1().Pods(p.Namespace)
		if err := kube.Deleted(pods.Delete(ctx, p.Name, kube.Only(p.UID))); err != nil {
			return err
		}
		gone = append(gone, health.Condition{Name: "previous CNI pod removed", Host: p.Spec.NodeName, Timeout: agentTimeout, Check: func(ctx context.Context) error {
			if _, err := pods.Get(ctx, p.Name, metav1.GetOptions{}); err != nil {
				return kube.Deleted(err)
			}
			return fmt.Errorf("pod %s is terminating", p.Name)
		}})
	}
	return a.wait(ctx, gone...)
}
