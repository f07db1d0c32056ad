package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
)

// importManager owns the fields of an object until its original field managers are restored.
const importManager = "clusterctl-import"

// Import creates an object with the field managers that it lists. An existing object gains the missing fields, and a field
// with another value is a conflict. It returns a *TerminatingError for an object that a pending deletion would remove again.
func (c *Client) Import(ctx context.Context, object *unstructured.Unstructured) error {
	var mapping *meta.RESTMapping
	kind := object.GroupVersionKind()
	err := retry.OnError(wait.Backoff{Steps: 20, Duration: 250 * time.Millisecond}, meta.IsNoMatchError, func() (err error) { // Its definition may be new.
		if mapping, err = c.mapper.RESTMapping(kind.GroupKind(), kind.Version); err != nil {
			c.mapper.Reset()
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := c.checkContainers(ctx, mapping.Resource.GroupResource(), object.GetNamespace()); err != nil {
		return err
	}
	api, bare := c.dynamic.Resource(mapping.Resource).Namespace(object.GetNamespace()), object.DeepCopy()
	bare.SetManagedFields(nil)
	live, err := api.Get(ctx, bare.GetName(), metav1.GetOptions{})
	if err == nil && live.GetDeletionTimestamp() != nil {
		return &TerminatingError{Kind: kind.Kind, Namespace: live.GetNamespace(), Name: live.GetName()}
	}
	if apierrors.IsNotFound(err) {
		live, err = api.Create(ctx, bare, metav1.CreateOptions{FieldManager: importManager})
	} else if err == nil && !equality.Semantic.DeepDerivative(bare.Object, live.Object) {
		err = apierrors.NewAlreadyExists(mapping.Resource.GroupResource(), bare.GetName())
	}
	if apierrors.IsAlreadyExists(err) {
		live, err = api.Apply(ctx, bare.GetName(), bare, metav1.ApplyOptions{FieldManager: importManager})
	}
	if err != nil {
		return err
	}
	managers := slices.DeleteFunc(live.GetManagedFields(), func(m metav1.ManagedFieldsEntry) bool { return m.Manager == importManager })
	for _, original := range object.GetManagedFields() {
		if !slices.ContainsFunc(managers, func(m metav1.ManagedFieldsEntry) bool {
			return m.Manager == original.Manager && m.Operation == original.Operation && m.Subresource == original.Subresource
		}) {
			managers = append(managers, original)
		}
	}
	list, err := json.Marshal(managers)
	if err == nil && len(managers) > 0 {
		_, err = api.Patch(ctx, bare.GetName(), types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"managedFields":%s}}`, list), metav1.PatchOptions{FieldManager: importManager})
	}
	return err
}

// TerminatingError names an object that is being deleted.
type TerminatingError struct{ Kind, Namespace, Name string }

func (e *TerminatingError) Error() string {
	return fmt.Sprintf("%s %s is being deleted", e.Kind, path.Join(e.Namespace, e.Name))
}

// checkContainers returns a *TerminatingError if the namespace or the definition of a resource is being deleted. The API
// server then rejects new objects, but still serves and updates those that it is about to delete.
func (c *Client) checkContainers(ctx context.Context, resource schema.GroupResource, namespace string) error {
	if namespace != "" {
		if err := c.checkNotTerminating(ctx, corev1.SchemeGroupVersion.WithResource("namespaces"), namespace); err != nil {
			return err
		}
	}
	if !strings.Contains(resource.Group, ".") { // The group of a custom resource has a dot.
		return nil
	}
	definitions := schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}
	return c.checkNotTerminating(ctx, definitions, resource.String())
}

func (c *Client) checkNotTerminating(ctx context.Context, resource schema.GroupVersionResource, name string) error {
	live, err := c.dynamic.Resource(resource).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err == nil && live.GetDeletionTimestamp() != nil:
		return &TerminatingError{Kind: live.GetKind(), Name: name}
	}
	return err
}
