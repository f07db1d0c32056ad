package drain

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/kube"
)

// Restriction is why a pod cannot run beside its replacement.
type Restriction uint8

// Values of Restriction.
const (
	Unrestricted Restriction = iota
	ByStrategy               // the Deployment allows no extra pod
	ByVolume                 // only one node or pod can use a volume
	ByNode                   // the pod names its node or tolerates the cordon, so the replacement might start on the same node
	ByOwner                  // the owner is not a Deployment, a selector needs the template hash, or another controller would adopt the pod
)

// Overlap decides which pods may run beside their replacements.
type Overlap struct {
	selectors map[string][]labels.Selector  // that mention the template hash, by namespace
	adopters  map[string][]labels.Selector  // of the controllers that adopt pods without a controller, by namespace
	shared    map[types.NamespacedName]bool // the claims that several nodes can mount
}

// ReadOverlap reads the claims and selectors of a namespace, or of all namespaces.
func ReadOverlap(ctx context.Context, api kubernetes.Interface, namespace string) (Overlap, error) {
	o := Overlap{selectors: map[string][]labels.Selector{}, adopters: map[string][]labels.Selector{}, shared: map[types.NamespacedName]bool{}}
	all, withoutHash := metav1.ListOptions{}, metav1.ListOptions{LabelSelector: "!" + appsv1.DefaultDeploymentUniqueLabelKey}
	err := cmp.Or(
		kube.Each(ctx, api.CoreV1().PersistentVolumeClaims(namespace).List, all, func(c *corev1.PersistentVolumeClaim) {
			if modes := c.Spec.AccessModes; slices.Contains(modes, corev1.ReadWriteMany) || slices.Equal(modes, []corev1.PersistentVolumeAccessMode{corev1.ReadOnlyMany}) {
				o.shared[types.NamespacedName{Namespace: c.Namespace, Name: c.Name}] = true
			}
		}),
		kube.Each(ctx, api.CoreV1().Services(namespace).List, all, func(s *corev1.Service) {
			o.add(s.Namespace, &metav1.LabelSelector{MatchLabels: s.Spec.Selector})
		}),
		kube.Each(ctx, api.PolicyV1().PodDisruptionBudgets(namespace).List, all, func(b *policyv1.PodDisruptionBudget) {
			o.add(b.Namespace, b.Spec.Selector)
		}),
		kube.Each(ctx, api.AppsV1().DaemonSets(namespace).List, all, func(d *appsv1.DaemonSet) {
			o.addAdopter(d.Namespace, d.Spec.Selector)
		}),
		kube.Each(ctx, api.AppsV1().ReplicaSets(namespace).List, withoutHash, func(s *appsv1.ReplicaSet) {
			o.addAdopter(s.Namespace, s.Spec.Selector)
		}),
		kube.Each(ctx, api.CoreV1().ReplicationControllers(namespace).List, all, func(c *corev1.ReplicationController) {
			o.addAdopter(c.Namespace, &metav1.LabelSelector{MatchLabels: c.Spec.Selector})
		}),
		kube.Each(ctx, api.NetworkingV1().NetworkPolicies(namespace).List, all, o.addPolicy))
	if err != nil {
		return o, fmt.Errorf("cannot check which pods may run beside their replacements: %w", err)
	}
	return o, nil
}

func (o Overlap) addPolicy(p *networkingv1.NetworkPolicy) {
	o.add(p.Namespace, &p.Spec.PodSelector)
	var peers []networkingv1.NetworkPolicyPeer
	for _, rule := range p.Spec.Ingress {
		peers = append(peers, rule.From...)
	}
	for _, rule := range p.Spec.Egress {
		peers = append(peers, rule.To...)
	}
	for _, peer := range peers {
		o.add(p.Namespace, peer.PodSelector)
	}
}

func (o Overlap) add(namespace string, s *metav1.LabelSelector) {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return // It selects nothing.
	}
	if terms, _ := selector.Requirements(); slices.ContainsFunc(terms, func(r labels.Requirement) bool { return r.Key() == appsv1.DefaultDeploymentUniqueLabelKey }) {
		o.selectors[namespace] = append(o.selectors[namespace], selector)
	}
}

func (o Overlap) addAdopter(namespace string, s *metav1.LabelSelector) {
	if selector, err := metav1.LabelSelectorAsSelector(s); err == nil { // An invalid one selects nothing.
		o.adopters[namespace] = append(o.adopters[namespace], selector)
	}
}

// Restriction judges a pod. d is nil if the pod belongs to no Deployment.
func (o Overlap) Restriction(d *appsv1.Deployment, p *corev1.Pod) Restriction {
	switch {
	case slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return o.exclusive(p.Namespace, v) }):
		return ByVolume
	case d == nil:
		return ByOwner
	case d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType, d.Spec.Strategy.RollingUpdate != nil && zero(d.Spec.Strategy.RollingUpdate.MaxSurge):
		return ByStrategy
	case d.Spec.Template.Spec.NodeName != "", kube.ToleratesCordon(p):
		return ByNode
	case o.needsOwner(p):
		return ByOwner
	}
	return Unrestricted
}

// needsOwner reports whether other objects would treat a pod differently if it left its ReplicaSet.
func (o Overlap) needsOwner(p *corev1.Pod) bool {
	detached := kube.DetachedLabels(p)
	changes := func(s labels.Selector) bool { return s.Matches(labels.Set(p.Labels)) != s.Matches(detached) }
	adopts := func(s labels.Selector) bool { return s.Matches(detached) }
	return slices.ContainsFunc(o.selectors[p.Namespace], changes) || slices.ContainsFunc(o.adopters[p.Namespace], adopts)
}

// exclusive reports whether a second pod on another node might be unable to use a volume, or might corrupt it.
func (o Overlap) exclusive(namespace string, v corev1.Volume) bool {
	if claim := v.PersistentVolumeClaim; claim != nil {
		return !o.shared[types.NamespacedName{Namespace: namespace, Name: claim.ClaimName}]
	}
	perPod := v.EmptyDir != nil || v.ConfigMap != nil || v.Secret != nil || v.Projected != nil || v.DownwardAPI != nil ||
		v.Ephemeral != nil || v.CSI != nil || v.Image != nil
	return !perPod && v.HostPath == nil && v.NFS == nil
}

// relieves reports whether a surge lets a drain evict a pod whose budget allows no eviction.
func (o Options) relieves(ctx context.Context, api kubernetes.Interface, p *corev1.Pod, budgets []policyv1.PodDisruptionBudget) (bool, error) {
	name := kube.DeploymentOf(p)
	if o.Surge == nil || name == "" || !ready(*p) {
		return false, nil
	}
	if verdict, _ := o.Surge.Judge(p, budgets); verdict != ExtraNeeded {
		return false, nil
	}
	d, err := api.AppsV1().Deployments(p.Namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return false, kube.Deleted(err)
	}
	overlap, err := ReadOverlap(ctx, api, p.Namespace)
	if err != nil || overlap.Restriction(d, p) != Unrestricted {
		return false, err
	}
	return o.Surge.Fits(ctx, p)
}

// Blocking returns the budgets that allow no eviction, except for those that a surge satisfies for each of their pods.
func (o Options) Blocking(ctx context.Context, api kubernetes.Interface, budgets []policyv1.PodDisruptionBudget) ([]Budget, error) {
	var out []Budget
	for i, b := range budgets {
		tight := Tight(budgets[i : i+1])
		if len(tight) == 0 {
			continue
		}
		pods, err := api.CoreV1().Pods(b.Namespace).List(ctx, metav1.ListOptions{LabelSelector: selectorText(b.Spec.Selector)})
		if err != nil {
			return nil, fmt.Errorf("cannot list the pods of PodDisruptionBudget %s/%s: %w", b.Namespace, b.Name, err)
		}
		relieved := len(pods.Items) > 0
		for j := 0; relieved && j < len(pods.Items); j++ {
			if relieved, err = o.relieves(ctx, api, &pods.Items[j], budgets); err != nil {
				return nil, err
			}
		}
		if !relieved {
			out = append(out, tight...)
		}
	}
	return out, nil
}

// selectorText formats a selector that the API server has validated.
func selectorText(s *metav1.LabelSelector) string {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return ""
	}
	return selector.String()
}
