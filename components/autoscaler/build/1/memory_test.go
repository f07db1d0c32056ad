package main

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// memory is an API without serialization. The fake client of controller-runtime is too slow for a thousand sequences.
type memory struct {
	client.Client
	record  map[string]string
	nodes   map[string]*corev1.Node
	claims  map[string]*karpv1.NodeClaim
	pools   map[string]*karpv1.NodePool
	pods    []*corev1.Pod
	allowed int32 // by the budget of all pods
}

func sorted[T any](objects map[string]*T) (out []T) {
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		out = append(out, *objects[name])
	}
	return out
}

func (m *memory) podsOn(node string) (out []corev1.Pod) {
	for _, p := range m.pods {
		if p.Spec.NodeName == node {
			out = append(out, *p)
		}
	}
	return out
}

func (m *memory) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	switch l := list.(type) {
	case *corev1.NodeList:
		l.Items = sorted(m.nodes)
	case *karpv1.NodeClaimList:
		l.Items = sorted(m.claims)
	case *karpv1.NodePoolList:
		l.Items = sorted(m.pools)
	case *corev1.PodList:
		l.Items = m.podsOn(options[0].(client.MatchingFields)[podsByNode])
	case *corev1.ServiceList:
		l.Items = []corev1.Service{{Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer}}}
	case *policyv1.PodDisruptionBudgetList:
		l.Items = []policyv1.PodDisruptionBudget{{Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}}, Status: policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: m.allowed}}}
	}
	return nil
}

func (m *memory) Get(_ context.Context, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
	if stored, ok := o.(*corev1.ConfigMap); ok {
		stored.Data = m.record
	} else if m.claims[key.Name] == nil {
		return apierrors.NewNotFound(corev1.Resource("nodeclaims"), key.Name)
	}
	return nil
}

func (m *memory) Update(_ context.Context, o client.Object, _ ...client.UpdateOption) error {
	switch o := o.(type) {
	case *corev1.ConfigMap:
		m.record = o.Data
	case *karpv1.NodeClaim:
		m.claims[o.Name] = o.DeepCopy()
	case *karpv1.NodePool:
		m.pools[o.Name] = o.DeepCopy()
	case *corev1.Node:
		if m.nodes[o.Name] = o.DeepCopy(); o.DeletionTimestamp != nil && len(o.Finalizers) == 0 {
			delete(m.nodes, o.Name)
		}
	}
	return nil
}

func (m *memory) Create(ctx context.Context, o client.Object, _ ...client.CreateOption) error {
	return m.Update(ctx, o)
}

func (m *memory) Patch(ctx context.Context, o client.Object, _ client.Patch, _ ...client.PatchOption) error {
	return m.Update(ctx, o)
}

func (m *memory) Delete(ctx context.Context, o client.Object, _ ...client.DeleteOption) error {
	if _, ok := o.(*karpv1.NodePool); ok {
		delete(m.pools, o.GetName())
		return nil
	}
	o.SetDeletionTimestamp(new(metav1.Now()))
	return m.Update(ctx, o)
}

func (m *memory) Status() client.SubResourceWriter { return statusWriter{api: m} }

type statusWriter struct {
	client.SubResourceWriter
	api *memory
}

func (s statusWriter) Update(ctx context.Context, o client.Object, _ ...client.SubResourceUpdateOption) error {
	return s.api.Update(ctx, o)
}
