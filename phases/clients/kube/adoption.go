package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"

	"clusterctl/components/resource"
)

const (
	proxyName = "kube-proxy"
	// strategyAnnotation keeps the DaemonSet's own update strategy while nodes are excluded from it.
	strategyAnnotation = "clusterctl/update-strategy"
)

// adoptionFacts adds the facts of the ProxyPods and Leftovers in want.
func (c *Client) adoptionFacts(ctx context.Context, want []resource.Resource, facts resource.Facts) error {
	var proxy *appsv1.DaemonSet
	for _, w := range want {
		var err error
		switch r := w.(type) {
		case resource.ProxyPod:
			if proxy == nil {
				proxy, err = c.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, proxyName, metav1.GetOptions{})
			}
			if Deleted(err) == nil {
				have := resource.ProxyPod{Runs: proxy.Name != "" && !slices.Contains(excludedNodes(proxy), r.Host)}
				facts[r.Key()] = resource.Fact{Exists: true, Digest: have.Digest()}
			}
		case resource.Leftover:
			facts[r.Key()] = resource.Gone()
			if _, err = c.Get(ctx, r.Object()); err == nil {
				facts[r.Key()] = resource.Present("only kubeadm uses it")
			}
		}
		if err := Deleted(err); err != nil {
			return err
		}
	}
	return nil
}

// excludedNodes returns the nodes that SetProxyPod has removed from the DaemonSet.
func excludedNodes(d *appsv1.DaemonSet) (names []string) {
	affinity := d.Spec.Template.Spec.Affinity
	if affinity == nil || affinity.NodeAffinity == nil || affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return nil
	}
	for _, term := range affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
		for _, field := range term.MatchFields {
			if field.Operator == corev1.NodeSelectorOpNotIn {
				names = append(names, field.Values...)
			}
		}
	}
	return names
}

// SetProxyPod changes whether kubeadm's kube-proxy DaemonSet selects a node.
func (c *Client) SetProxyPod(ctx context.Context, want resource.ProxyPod) error {
	sets := c.AppsV1().DaemonSets(metav1.NamespaceSystem)
	backoff := retry.DefaultBackoff
	backoff.Steps, backoff.Factor = 12, 1.5 // Other nodes and the controller write the same object.
	err := retry.RetryOnConflict(backoff, func() error {
		d, err := sets.Get(ctx, proxyName, metav1.GetOptions{})
		if err != nil {
			return err
		}
		names := slices.DeleteFunc(excludedNodes(d), func(name string) bool { return name == want.Host })
		if !want.Runs {
			names = append(names, want.Host)
		}
		if err := excludeNodes(d, names); err != nil {
			return err
		}
		_, err = sets.Update(ctx, d, metav1.UpdateOptions{FieldManager: FieldManager})
		return err
	})
	if err == nil || apierrors.IsNotFound(err) && !want.Runs {
		return nil
	}
	return fmt.Errorf("cannot update DaemonSet kube-system/%s: %w", proxyName, err)
}

// excludeNodes keeps a DaemonSet off the named nodes. With the strategy OnDelete, its other pods are not restarted.
// Without names, the DaemonSet is as it was before.
func excludeNodes(d *appsv1.DaemonSet, names []string) error {
	own, saved := d.Annotations[strategyAnnotation]
	if len(names) == 0 {
		d.Spec.Template.Spec.Affinity = nil
		delete(d.Annotations, strategyAnnotation)
		if !saved {
			return nil
		}
		return json.Unmarshal([]byte(own), &d.Spec.UpdateStrategy)
	}
	if !saved {
		text, err := json.Marshal(d.Spec.UpdateStrategy)
		if err != nil {
			return err
		}
		metav1.SetMetaDataAnnotation(&d.ObjectMeta, strategyAnnotation, string(text))
	}
	d.Spec.UpdateStrategy = appsv1.DaemonSetUpdateStrategy{Type: appsv1.OnDeleteDaemonSetStrategyType}
	var term corev1.NodeSelectorTerm
	for _, name := range slices.Sorted(slices.Values(names)) { // A field selector takes one value.
		term.MatchFields = append(term.MatchFields, corev1.NodeSelectorRequirement{Key: metav1.ObjectNameField, Operator: corev1.NodeSelectorOpNotIn, Values: []string{name}})
	}
	d.Spec.Template.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{term}},
	}}
	return nil
}

// ProxyPodGone returns nil if kubeadm's kube-proxy DaemonSet has no pod on a node.
func (c *Client) ProxyPodGone(ctx context.Context, node string) error {
	pods, err := c.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "k8s-app=" + proxyName, FieldSelector: "spec.nodeName=" + node})
	if err == nil && len(pods.Items) > 0 {
		err = fmt.Errorf("pod %s still exists", pods.Items[0].Name)
	}
	return err
}

// RemoveLeftover deletes an object, if it exists.
func (c *Client) RemoveLeftover(ctx context.Context, l resource.Leftover) error {
	objects, err := c.resource(l.Object())
	if err != nil {
		return err
	}
	return Deleted(objects.Delete(ctx, l.Name, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}))
}

// DisownNode ends clusterctl's management of a Node. restore gets the Node, and the labels and taints that clusterctl has set.
func (c *Client) DisownNode(ctx context.Context, node string, restore func(n *corev1.Node, owned []string)) error {
	return change(ctx, c, "release", node, func(n *corev1.Node) bool {
		_, owned := n.Annotations[ownedAnnotation]
		mine := recorded(*n)
		restore(n, slices.Concat(mine.Labels, mine.Taints))
		delete(n.Annotations, ownedAnnotation)
		return owned
	})
}

// Created reports whether an object exists and has the label of the objects that clusterctl has created.
func (c *Client) Created(ctx context.Context, m resource.Manifest) (bool, error) {
	live, err := c.Get(ctx, m.Object)
	return err == nil && made(live), Deleted(err)
}
