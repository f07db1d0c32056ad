package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// A detached pod has left its ReplicaSet, which therefore creates a replacement. The pod keeps its other labels, so its
// Services and its PodDisruptionBudget still count it. It gets no new label, because some CNIs derive a pod's identity from
// all labels except the template hash.
const (
	hashLabel      = appsv1.DefaultDeploymentUniqueLabelKey
	detachedHash   = "clusterctl-detached"
	hashAnnotation = "clusterctl/pod-template-hash"
)

// Detached reports whether a drain has taken a pod from its ReplicaSet.
func Detached(p *corev1.Pod) bool { return p.Labels[hashLabel] == detachedHash }

// DetachedLabels returns the labels that a pod has after Detach.
func DetachedLabels(p *corev1.Pod) labels.Set {
	return labels.Merge(p.Labels, labels.Set{hashLabel: detachedHash})
}

// Standalone reports whether no controller would replace a pod.
func Standalone(p *corev1.Pod) bool { return metav1.GetControllerOfNoCopy(p) == nil && !Detached(p) }

// DeploymentOf returns the name of a pod's Deployment, or "".
func DeploymentOf(p *corev1.Pod) string {
	if name := claimedDeployment(p); len(rest.IsValidPathSegmentName(name)) == 0 { // An owner reference can have any name.
		return name
	}
	return ""
}

func claimedDeployment(p *corev1.Pod) string {
	if owner := deploymentReference(p); owner != nil {
		return owner.Name
	}
	if owner := metav1.GetControllerOfNoCopy(p); owner != nil && owner.APIVersion == "apps/v1" && owner.Kind == "ReplicaSet" {
		if name, ok := strings.CutSuffix(owner.Name, "-"+p.Labels[hashLabel]); ok {
			return name
		}
	}
	return ""
}

// deploymentReference returns the owner of a detached pod, or nil.
func deploymentReference(p *corev1.Pod) *metav1.OwnerReference {
	i := slices.IndexFunc(p.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "Deployment" })
	if i < 0 || !Detached(p) {
		return nil
	}
	return &p.OwnerReferences[i]
}

// PreviousReplicaSet returns the name of the ReplicaSet that a detached pod has left.
func PreviousReplicaSet(p *corev1.Pod) string {
	return DeploymentOf(p) + "-" + p.Annotations[hashAnnotation]
}

// ErrMutated reports that an admission webhook or policy would restart a pod if its labels changed.
var ErrMutated = errors.New("an admission webhook or policy would change the pod's image")

// Detach takes a pod of a Deployment from its ReplicaSet. The Deployment becomes its owner, but not its controller, so the
// pod is still deleted with the Deployment, and no GitOps controller prunes it.
func Detach(ctx context.Context, api kubernetes.Interface, p *corev1.Pod, d *appsv1.Deployment) error {
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "Deployment", Name: d.Name, UID: d.UID}
	change := ownerChange{from: metav1.GetControllerOfNoCopy(p).UID, to: owner, hash: detachedHash, annotation: new(p.Labels[hashLabel])}
	after, err := change.apply(ctx, api, p, metav1.DryRunAll)
	if after == nil {
		return err
	}
	sameImage := func(a, b corev1.Container) bool { return a.Image == b.Image }
	if !slices.EqualFunc(slices.Concat(p.Spec.InitContainers, p.Spec.Containers), slices.Concat(after.Spec.InitContainers, after.Spec.Containers), sameImage) {
		return ErrMutated
	}
	_, err = change.apply(ctx, api, p)
	return err
}

// Reattach returns a detached pod to its ReplicaSet. That then deletes its surplus pod, and prefers one that is not ready.
func Reattach(ctx context.Context, api kubernetes.Interface, p *corev1.Pod, set *appsv1.ReplicaSet) error {
	owner := metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))
	_, err := ownerChange{from: deploymentReference(p).UID, to: *owner, hash: p.Annotations[hashAnnotation]}.apply(ctx, api, p)
	return err
}

// ownerChange replaces a pod's owner and its template hash in one write.
type ownerChange struct {
	from       types.UID
	to         metav1.OwnerReference // the zero value keeps the owners
	hash       string
	annotation *string // nil deletes it
}

// apply returns the changed pod, or nil if the pod was deleted.
func (c ownerChange) apply(ctx context.Context, api kubernetes.Interface, p *corev1.Pod, dryRun ...string) (*corev1.Pod, error) {
	metadata := map[string]any{"uid": p.UID, "labels": map[string]string{hashLabel: c.hash}, "annotations": map[string]*string{hashAnnotation: c.annotation}}
	if c.to.Kind != "" {
		metadata["ownerReferences"] = []any{map[string]string{"$patch": "delete", "uid": string(c.from)}, c.to}
	}
	patch, err := json.Marshal(map[string]any{"metadata": metadata})
	if err != nil {
		return nil, err
	}
	after, err := api.CoreV1().Pods(p.Namespace).Patch(ctx, p.Name, types.StrategicMergePatchType, patch, metav1.PatchOptions{FieldManager: FieldManager, DryRun: dryRun})
	switch {
	case err == nil:
		return after, nil
	case Deleted(err) == nil:
		return nil, nil
	}
	return nil, fmt.Errorf("cannot change the owner of pod %s/%s: %w", p.Namespace, p.Name, err)
}

// Ownerless reports whether a detached pod has lost its Deployment, or another controller has adopted it.
func Ownerless(p *corev1.Pod) bool {
	return deploymentReference(p) == nil || metav1.GetControllerOfNoCopy(p) != nil
}

// RestoreHash gives an ownerless pod its template hash back. If its ReplicaSet still exists, that adopts it again.
func RestoreHash(ctx context.Context, api kubernetes.Interface, p *corev1.Pod) error {
	_, err := ownerChange{hash: p.Annotations[hashAnnotation]}.apply(ctx, api, p)
	return err
}

// DetachedPods returns the detached pods that are not terminating, whoever owns them. An empty node selects all nodes.
func DetachedPods(ctx context.Context, api kubernetes.Interface, node string) ([]corev1.Pod, error) {
	list, err := api.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{LabelSelector: hashLabel + "=" + detachedHash})
	if err != nil {
		return nil, fmt.Errorf("cannot list the pods that a drain has left behind: %w", err)
	}
	return slices.DeleteFunc(list.Items, func(p corev1.Pod) bool {
		return p.DeletionTimestamp != nil || node != "" && p.Spec.NodeName != node
	}), nil
}
