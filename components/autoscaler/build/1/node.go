package main

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/karpenter/pkg/apis"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	nodeutils "sigs.k8s.io/karpenter/pkg/utils/node"

	"clusterctl/components/autoscaler/build/1/scaling"
)

const (
	// ownProviderID starts the provider ID of a Node that gets none from a cloud.
	ownProviderID = "clusterctl://"
	// keptAnnotation says why the autoscaler has put Karpenter's do-not-disrupt annotation on a Node.
	keptAnnotation = classGroup + "/kept-for"
)

// gpuLabel matches the labels of NVIDIA's feature discovery that describe hardware.
var gpuLabel = regexp.MustCompile(`^nvidia\.com/gpu\.(count|family|memory|product)$`)

func ready(n *corev1.Node) bool {
	return n != nil && nodeutils.GetCondition(n, corev1.NodeReady).Status == corev1.ConditionTrue
}

func isDisrupted(t corev1.Taint) bool { return t.Key == karpv1.DisruptedTaintKey }

// patchNode changes the host's Node, if it has one.
func (s *supervisor) patchNode(ctx context.Context, change func(*corev1.Node)) error {
	if s.node == nil {
		return nil
	}
	before := s.node.DeepCopy()
	if change(s.node); equality.Semantic.DeepEqual(before, s.node) {
		return nil
	}
	patch := client.MergeFrom(before)
	if len(before.Spec.Taints) != len(s.node.Spec.Taints) || len(before.Finalizers) != len(s.node.Finalizers) { // A patch replaces whole lists.
		patch = client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
	}
	return s.live.Patch(ctx, s.node, patch)
}

func (s *supervisor) deleteNode(ctx context.Context) error {
	return client.IgnoreNotFound(s.live.Delete(ctx, s.node, client.Preconditions{UID: &s.node.UID}))
}

// syncNode gives the Node a provider ID, protects it while it is needed, and remembers it for the time when the host is off.
func (s *supervisor) syncNode(ctx context.Context) error {
	err := s.patchNode(ctx, func(n *corev1.Node) {
		if s.host.Phase == scaling.Released || strings.HasPrefix(s.host.Node.ProviderID, ownProviderID) {
			n.Spec.ProviderID = cmp.Or(n.Spec.ProviderID, ownProviderID+n.Name)
		}
		if s.host.Phase != scaling.Stopping {
			delete(n.Annotations, scaling.PowerOffAnnotation)
			if n.Labels[corev1.LabelNodeExcludeBalancers] == scaling.Name {
				delete(n.Labels, corev1.LabelNodeExcludeBalancers)
			}
		}
		_, ours := n.Annotations[keptAnnotation]
		switch reason := s.use.keep; {
		case reason != "" && (ours || n.Annotations[karpv1.DoNotDisruptAnnotationKey] != "true"):
			metav1.SetMetaDataAnnotation(&n.ObjectMeta, karpv1.DoNotDisruptAnnotationKey, "true")
			n.Annotations[keptAnnotation] = reason
		case reason == "" && ours:
			delete(n.Annotations, karpv1.DoNotDisruptAnnotationKey)
			delete(n.Annotations, keptAnnotation)
		}
	})
	if err != nil || s.node == nil || s.host.Phase != scaling.Released && s.host.Phase != scaling.Running {
		return err
	}
	if seen := describe(s.node, s.host.Node); !equality.Semantic.DeepEqual(seen, s.host.Node) {
		return s.update(ctx, func(h *scaling.Host) { h.Node = seen })
	}
	return nil
}

// describe returns what Karpenter must know of a Node. It keeps the resources of device plugins and the topology labels of
// CSI drivers, which register some time after each boot.
func describe(n *corev1.Node, known scaling.Node) scaling.Node {
	out := scaling.Node{ProviderID: cmp.Or(n.Spec.ProviderID, known.ProviderID), Labels: map[string]string{}, Allocatable: corev1.ResourceList{}}
	maps.Copy(out.Labels, known.Labels)
	maps.Copy(out.Allocatable, known.Allocatable)
	for key, value := range n.Labels {
		if key != karpv1.NodePoolLabelKey && karpv1.WellKnownLabels.Has(key) || strings.HasPrefix(key, "topology.") || gpuLabel.MatchString(key) {
			out.Labels[key] = value
		}
	}
	for name, amount := range n.Status.Allocatable {
		if !amount.IsZero() {
			out.Allocatable[name] = amount
		}
	}
	return out
}

// detach takes the Node away from claims that no longer have the host, and deletes them without a drain. A drain that
// has begun must finish first, because a deleted Node takes its pods with it.
func (s *supervisor) detach(ctx context.Context) error {
	if s.host.Claim != "" && s.host.Phase != scaling.Maintenance || ready(s.node) && s.node.DeletionTimestamp != nil && len(s.use.pods) > 0 {
		return nil
	}
	err := s.patchNode(ctx, func(n *corev1.Node) {
		if controllerutil.RemoveFinalizer(n, karpv1.TerminationFinalizer) {
			n.OwnerReferences = slices.DeleteFunc(n.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "NodeClaim" })
			maps.DeleteFunc(n.Labels, func(key, value string) bool {
				filledIn := value != "" && value == defaultLabels()[key] && s.host.Installed.Labels[key] == ""
				return filledIn || key == classLabel || strings.HasPrefix(key, apis.Group+"/")
			})
		}
		if s.host.Phase == scaling.Maintenance {
			n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, isDisrupted)
		}
	})
	if err != nil {
		return err
	}
	for _, claim := range s.claims {
		if claim.Status.ProviderID == "" || claim.DeletionTimestamp != nil {
			continue
		}
		unregistered := claim.DeepCopy() // Karpenter deletes the Node of a registered claim.
		unregistered.StatusConditions().SetFalse(karpv1.ConditionTypeRegistered, "HostWithdrawn", "The host is no longer available to this NodeClaim")
		if err := s.live.Status().Update(ctx, unregistered); err != nil {
			return err
		}
		if err := s.live.Delete(ctx, unregistered); err != nil {
			return err
		}
	}
	if s.host.Claim == "" || len(s.claims) > 0 {
		return nil
	}
	return s.update(ctx, func(h *scaling.Host) { h.Claim = "" })
}
