package kubeadm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/health"
	"clusterctl/provision/event"
)

// AwaitReady waits until every node is Ready and runs kubeadm's pods and flannel. It also suits a cluster that was
// returned to kubeadm.
func (c *Cluster) AwaitReady(ctx context.Context) error {
	api, err := c.Client()
	if err != nil {
		return err
	}
	return await(ctx, "nodes and system pods are ready", func(ctx context.Context) error {
		return errors.Join(c.nodesReady(ctx, api), c.podsReady(ctx, api))
	})
}

// await polls slowly, because on a busy machine the checks take CPU time from BestEffort pods such as kube-proxy.
func await(ctx context.Context, name string, check func(context.Context) error) error {
	return health.Wait(ctx, []health.Condition{{Name: name, Check: check, Timeout: 5 * time.Minute, Every: time.Second}}, "kubeadm", event.Discard)
}

func (c *Cluster) nodesReady(ctx context.Context, api kubernetes.Interface) error {
	for _, h := range c.Nodes() {
		node, err := api.CoreV1().Nodes().Get(ctx, h.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
		}) {
			return fmt.Errorf("node %s is not Ready", h.Name)
		}
	}
	return nil
}

// staticPods returns the number of kubeadm's static pods on each control-plane node.
func (c *Cluster) staticPods() int {
	if c.options.ExternalEtcd {
		return 3
	}
	return 4
}

func (c *Cluster) podsReady(ctx context.Context, api kubernetes.Interface) error {
	for _, group := range []struct {
		namespace, selector string
		want                int
	}{
		{"kube-system", "tier=control-plane", c.staticPods() * c.options.ControlPlanes},
		{"kube-system", "k8s-app=kube-proxy", len(c.Nodes())},
		{"kube-flannel", "app=flannel", len(c.Nodes())},
		{"kube-system", "k8s-app=kube-dns", 2},
	} {
		list, err := api.CoreV1().Pods(group.namespace).List(ctx, metav1.ListOptions{LabelSelector: group.selector})
		if err != nil {
			return err
		}
		if ready := len(slices.DeleteFunc(list.Items, podUnready)); ready < group.want {
			return fmt.Errorf("%d of %d pods with %s are ready", ready, group.want, group.selector)
		}
	}
	return nil
}

func podUnready(p corev1.Pod) bool {
	return !slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
