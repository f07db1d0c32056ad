package kube

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// The record lists the objects that clusterctl has applied. A ConfigMap holds at most 1 MiB, so entries beyond
// recordCapacity go to 16 more ConfigMaps, which are named after the first digit of an entry's key.
const (
	recordCapacity = 2000
	// overflowAnnotation is set on the first ConfigMap before any other one is created.
	overflowAnnotation = "clusterctl/overflow"
)

func overflowName(key string) string { return recordName + "-" + key[:1] }

// readRecord returns the ConfigMaps of the record that exist, starting with the first.
func (c *Client) readRecord(ctx context.Context) ([]*corev1.ConfigMap, error) {
	configMaps := c.CoreV1().ConfigMaps(metav1.NamespaceSystem)
	first, err := configMaps.Get(ctx, recordName, metav1.GetOptions{})
	if err != nil {
		return nil, Deleted(err)
	}
	parts := []*corev1.ConfigMap{first}
	if first.Annotations[overflowAnnotation] == "" {
		return parts, nil
	}
	for _, digit := range "0123456789abcdef" {
		switch part, err := configMaps.Get(ctx, overflowName(string(digit)), metav1.GetOptions{}); {
		case err == nil:
			parts = append(parts, part)
		case !apierrors.IsNotFound(err):
			return nil, err
		}
	}
	return parts, nil
}

// Applied returns the key names of the objects that clusterctl has applied. A name can occur twice.
func (c *Client) Applied(ctx context.Context) (names []string, err error) {
	parts, err := c.readRecord(ctx)
	for _, part := range parts {
		names = slices.AppendSeq(names, maps.Values(part.Data))
	}
	return names, err
}

// RemoveRecord deletes the list of the objects that clusterctl has applied. The objects stay.
func (c *Client) RemoveRecord(ctx context.Context) error {
	parts, err := c.readRecord(ctx)
	for _, part := range slices.Backward(parts) {
		if err := Deleted(c.CoreV1().ConfigMaps(part.Namespace).Delete(ctx, part.Name, Only(part.UID))); err != nil {
			return err
		}
	}
	return err
}

// record adds entries to the record.
func (c *Client) record(ctx context.Context, entries map[string]any) error {
	if len(entries) == 0 {
		return nil
	}
	first, err := c.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, recordName, metav1.GetOptions{})
	if Deleted(err) != nil {
		return err
	}
	if err != nil {
		first = new(corev1.ConfigMap)
	}
	maps.DeleteFunc(entries, func(key string, _ any) bool { return first.Data[key] != "" })
	if len(entries) == 0 {
		return nil
	}
	if len(first.Data)+len(entries) <= recordCapacity {
		return c.note(ctx, map[string]any{"data": entries})
	}
	if err := c.note(ctx, map[string]any{"metadata": map[string]any{"annotations": map[string]any{overflowAnnotation: "true"}}}); err != nil {
		return err
	}
	parts := map[string]map[string]any{}
	for key, name := range entries {
		if parts[overflowName(key)] == nil {
			parts[overflowName(key)] = map[string]any{}
		}
		parts[overflowName(key)][key] = name
	}
	for name, data := range parts {
		if _, err := c.patchRecord(ctx, name, map[string]any{"data": data}); err != nil {
			return err
		}
	}
	return nil
}

// Forget removes an object or a release from the record.
func (c *Client) Forget(ctx context.Context, name string) error {
	removal := map[string]any{
		"data":     map[string]any{entry(name): nil},
		"metadata": map[string]any{"annotations": map[string]any{crdsAnnotation(name): nil}},
	}
	first, err := c.patchRecord(ctx, recordName, removal)
	if err == nil && first.Annotations[overflowAnnotation] != "" {
		_, err = c.patchRecord(ctx, overflowName(entry(name)), removal)
	}
	return err
}

// note merges a patch into the first ConfigMap of the record.
func (c *Client) note(ctx context.Context, fields map[string]any) error {
	_, err := c.patchRecord(ctx, recordName, fields)
	return err
}

// patchRecord merges a patch into a ConfigMap of the record, and creates that ConfigMap if it is missing.
func (c *Client) patchRecord(ctx context.Context, name string, fields map[string]any) (*corev1.ConfigMap, error) {
	patch, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}
	patched, err := c.CoreV1().ConfigMaps(metav1.NamespaceSystem).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: FieldManager})
	if !apierrors.IsNotFound(err) {
		return patched, err
	}
	empty := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "ConfigMap"}}
	empty.SetNamespace(metav1.NamespaceSystem)
	empty.SetName(name)
	if _, err := c.apply(ctx, empty, FieldManager, nil); err != nil {
		return nil, err
	}
	return c.patchRecord(ctx, name, fields)
}
