package kube

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/components/resource"
	"clusterctl/provision/fanout"
	"clusterctl/provision/prose"
)

// MadeLabel is on the objects that we made, and on none that was there before. Where somebody takes it off, the object
// is theirs.
const MadeLabel = "clusterctl/owned"

// recordName is the ConfigMap that lists what we made: no later spec may name it. The label says what is ours, the list
// where to look.
const recordName = "clusterctl-objects"

// marked is an object as we apply it: with the label, unless the live one is somebody else's, and without a number of
// pods that a person or an autoscaler has chosen.
func marked(o, live *unstructured.Unstructured) *unstructured.Unstructured {
	o = o.DeepCopy()
	dropPlaceholders(o)
	keepHold(o, live)
	if live != nil && scaled(live) {
		unstructured.RemoveNestedField(o.Object, "spec", "replicas")
	}
	if live != nil && !made(live) {
		return o
	}
	labels := o.GetLabels()
	if labels == nil {
		labels = map[string]string{}
	}
	labels[MadeLabel] = "true"
	o.SetLabels(labels)
	return o
}

// scaled reports whether somebody has set how many pods there are, in the way that autoscalers and "kubectl scale" do.
func scaled(live *unstructured.Unstructured) bool {
	return slices.ContainsFunc(live.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool {
		return f.Subresource == "scale" && f.FieldsV1 != nil && bytes.Contains(f.FieldsV1.Raw, []byte(`"f:replicas"`))
	})
}

func made(live *unstructured.Unstructured) bool { return live.GetLabels()[MadeLabel] != "" }

// Record lists objects before they are made.
func (c *Client) Record(ctx context.Context, objects []resource.Manifest) error {
	names := make([]string, len(objects))
	for i, m := range objects {
		names[i] = m.Key().Name
	}
	return c.RecordNames(ctx, names...)
}

// RecordNames lists objects or releases by the names in their keys.
func (c *Client) RecordNames(ctx context.Context, names ...string) error {
	entries := map[string]any{}
	for _, name := range names {
		name, err := c.canonical(name)
		if err != nil {
			return err
		}
		entries[entry(name)] = name
	}
	return c.record(ctx, entries)
}

// canonical returns an object's name without a namespace where its kind is in none: people may have given one, which the API
// ignores.
func (c *Client) canonical(name string) (string, error) {
	kind, namespace, own := resource.NoObject{Name: name}.Object()
	if namespace == "" {
		return name, nil
	}
	m, err := c.mapper.RESTMapping(kind)
	if meta.IsNoMatchError(err) || err == nil && m.Scope.Name() == meta.RESTScopeNameNamespace {
		return name, nil
	}
	return kind.String() + "//" + own, err
}

// entry is the key of an object in the list: its name has characters that a key may not have.
func entry(name string) string { return resource.Sum([]byte(name))[:32] }

// unsettled begins the annotations of the list that have the names of people's add-ons which were changed and have not worked
// since.
const unsettled = "changed.clusterctl/"

// Unsettle notes that people's add-ons are about to be changed.
func (c *Client) Unsettle(ctx context.Context, addons []string) error {
	return c.annotate(ctx, addons, func(name string) any { return name })
}

// Settled notes that they work.
func (c *Client) Settled(ctx context.Context, addons []string) error {
	return c.annotate(ctx, addons, func(string) any { return nil })
}

func (c *Client) annotate(ctx context.Context, addons []string, value func(string) any) error {
	if len(addons) == 0 {
		return nil
	}
	annotations := map[string]any{}
	for _, name := range addons {
		annotations[unsettled+entry(name)] = value(name)
	}
	return c.note(ctx, map[string]any{"metadata": map[string]any{"annotations": annotations}})
}

// Unsettled returns the add-ons that were changed and have not worked since, by name.
func (c *Client) Unsettled(ctx context.Context) ([]string, error) {
	list, err := c.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, recordName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []string
	for key, name := range list.Annotations {
		if strings.HasPrefix(key, unsettled) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out, nil
}

// obsolete returns the facts of objects and releases that we made and that want does not have. A failed query is an
// error, because the plan would otherwise lack a deletion.
func (c *Client) obsolete(ctx context.Context, want []resource.Resource) (resource.Facts, error) {
	listed, err := c.Applied(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot read the list of managed objects from ConfigMap %s: %w", recordName, err)
	}
	var wanted, adopted []string
	for _, w := range want {
		switch w := w.(type) {
		case resource.Manifest:
			wanted = append(wanted, w.Key().Name)
		case resource.Release:
			if w.Unrendered { // a note in the plan says that deletions wait
				return resource.Facts{}, nil
			}
			wanted, adopted = append(append(wanted, w.Key().Name), w.Retained...), append(adopted, w.Adopted...)
		}
	}
	names, leaving, err := c.unwanted(append(listed, adopted...), wanted)
	if err != nil {
		return nil, err
	}
	found := make([]*resource.Fact, len(names))
	errs, owners := make([]error, len(names)), c.ownerGraph()
	err = fanout.Each(ctx, 8, names, func(i int, name string) error {
		found[i], errs[i] = c.obsoleteFact(ctx, resource.NoObject{Name: name}, slices.Contains(adopted, name), leaving, owners)
		return nil // the first error says enough
	})
	facts := resource.Facts{}
	for i, name := range names {
		gone := resource.NoObject{Name: name}
		if errs[i] != nil {
			return nil, fmt.Errorf("cannot inspect %s: %w", gone.Title(), errs[i])
		}
		if found[i] != nil {
			facts[gone.Key()] = *found[i]
		}
	}
	return facts, cmp.Or(err, context.Cause(ctx))
}

// unwanted returns the listed names that are not wanted, sorted, and the set of their canonical forms.
func (c *Client) unwanted(listed, wanted []string) (names []string, leaving map[string]bool, err error) {
	stays, leaving := map[string]bool{}, map[string]bool{}
	for _, name := range wanted {
		if name, err = c.canonical(name); err != nil {
			return nil, nil, err
		}
		stays[name] = true
	}
	slices.Sort(listed)
	for _, name := range slices.Compact(listed) {
		canonical, err := c.canonical(name)
		if err != nil {
			return nil, nil, err
		}
		if !stays[canonical] {
			names, leaving[canonical] = append(names, name), true
		}
	}
	return names, leaving, nil
}

// obsoleteFact returns nil for an object that is not ours. An adopted object is ours before it has the label.
func (c *Client) obsoleteFact(ctx context.Context, gone resource.NoObject, adopted bool, leaving map[string]bool, owners *ownerGraph) (*resource.Fact, error) {
	if gone.IsRelease() {
		return new(resource.Present("")), nil
	}
	kind, _, _ := gone.Object()
	live, _, err := c.find(ctx, gone)
	switch {
	case apierrors.IsNotFound(err):
		return new(resource.Present("already gone, so only clusterctl's record of it is removed")), nil
	case apierrors.IsServiceUnavailable(err) && !scheme.Scheme.IsGroupRegistered(kind.Group):
		// An aggregated API may be down for good. That must not block the run that deletes its APIService.
		return new(resource.Holding("cannot check whether the " + kind.Kind + " holds data: " + cmp.Or(errors.Unwrap(err), err).Error())), nil
	case err != nil || !made(live) && !adopted:
		return nil, err
	}
	detail, err := c.heldData(ctx, live, leaving, owners)
	return new(resource.Holding(detail)), err
}

// unserved explains a kind that discovery does not list: its objects are gone, unless its API server is unavailable.
func (c *Client) unserved(kind schema.GroupKind, name string) error {
	_, _, err := c.Discovery().ServerGroupsAndResources()
	failed, partial := discovery.GroupDiscoveryFailedErrorGroups(err)
	if err != nil && !partial {
		return err
	}
	for version, err := range failed {
		if version.Group == kind.Group {
			return apierrors.NewServiceUnavailable(fmt.Sprintf("API %s is unavailable: %v", version, err))
		}
	}
	return apierrors.NewNotFound(schema.GroupResource{Group: kind.Group, Resource: kind.Kind}, name)
}

// find returns the live object, and where objects of its kind are.
func (c *Client) find(ctx context.Context, o resource.NoObject) (*unstructured.Unstructured, dynamic.ResourceInterface, error) {
	kind, namespace, name := o.Object()
	m, err := c.mapper.RESTMapping(kind)
	if meta.IsNoMatchError(err) {
		err = c.unserved(kind, name)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("cannot find %s: %w", kind, err)
	}
	if m.Scope.Name() != meta.RESTScopeNameNamespace {
		namespace = ""
	}
	all := c.dynamic.Resource(m.Resource).Namespace(namespace)
	live, err := all.Get(ctx, name, metav1.GetOptions{})
	return live, all, err
}

// heldData names what would go with an object beside what we applied, and what is leaving, too; empty: nothing.
func (c *Client) heldData(ctx context.Context, live *unstructured.Unstructured, leaving map[string]bool, owners *ownerGraph) (held string, err error) {
	switch live.GroupVersionKind().GroupKind().String() {
	case "Namespace":
		claims, err := c.CoreV1().PersistentVolumeClaims(live.GetName()).List(ctx, metav1.ListOptions{})
		if err != nil || len(claims.Items) == 0 {
			return resource.HoldsData + "everything in the namespace", err
		}
		return resource.HoldsData + fmt.Sprintf("everything in the namespace, including its PVCs (%d) and their volumes", len(claims.Items)), nil
	case "PersistentVolumeClaim", "PersistentVolume":
		return resource.HoldsData + "the contents of the volume", nil
	case "StorageClass.storage.k8s.io":
		held, err = c.volumesOf(ctx, live.GetName())
	case "CustomResourceDefinition.apiextensions.k8s.io":
		held, err = c.othersOf(ctx, live, leaving, owners)
	}
	if held == "" && err == nil {
		held, err = owners.ownedData(ctx, live)
	}
	if held == "" && keptByPolicy(live) {
		held = "it has the annotation " + resourcePolicy + ": keep"
	}
	return held, err
}

// volumesOf names the claims that have volumes of a StorageClass: what made them deletes them, too.
func (c *Client) volumesOf(ctx context.Context, class string) (string, error) {
	of, err := c.Volumes(ctx, class, corev1.VolumeBound)
	if len(of) == 0 {
		return "", err
	}
	return "PVCs still use this StorageClass: " + prose.Few(of), nil
}

// Volumes returns the claims of a class's volumes that are in a phase and whose data goes with their claims: released ones are
// about to be deleted by their provisioner.
func (c *Client) Volumes(ctx context.Context, class string, phase corev1.PersistentVolumePhase) ([]string, error) {
	volumes, err := c.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	var out []string
	for _, v := range volumes.Items {
		if v.Spec.StorageClassName == class && v.Status.Phase == phase && v.Spec.ClaimRef != nil && v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
			out = append(out, v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name)
		}
	}
	return out, nil
}

// othersOf names the objects of a definition that are not leaving, or that hold data themselves.
func (c *Client) othersOf(ctx context.Context, definition *unstructured.Unstructured, leaving map[string]bool, owners *ownerGraph) (string, error) {
	group, _, _ := unstructured.NestedString(definition.Object, "spec", "group")
	plural, _, _ := unstructured.NestedString(definition.Object, "spec", "names", "plural")
	stored, _, _ := unstructured.NestedStringSlice(definition.Object, "status", "storedVersions")
	if len(stored) == 0 {
		return "", nil // it was never served
	}
	kind := schema.GroupVersionResource{Group: group, Version: listableVersion(definition, stored[len(stored)-1]), Resource: plural}
	if group == "metallb.io" && slices.Contains([]string{"configurationstates", "servicel2statuses", "servicebgpstatuses"}, plural) {
		return "", nil // status reports that are deleted with MetalLB's pods
	}
	const most = 3
	list, err := c.dynamic.Resource(kind).List(ctx, metav1.ListOptions{Limit: int64(len(leaving)) + most + 1}) // so many are not
	if err != nil {                                                                                            // its conversion webhook may be gone for good: the CRD stays, and the plan says why
		return resource.HoldsData + "all of its custom resources; clusterctl cannot check whether any exist: " + err.Error(), ctx.Err()
	}
	var others []string
	for _, o := range list.Items {
		m := resource.Manifest{Object: &o}
		if made(&o) && leaving[m.Key().Name] {
			if held, err := c.heldData(ctx, &o, leaving, owners); err != nil {
				return "", err
			} else if held == "" {
				continue
			}
		}
		others = append(others, m.Title())
	}
	if len(others) > most {
		others = append(others[:most], "and more")
	}
	if len(others) == 0 {
		return "", nil
	}
	return resource.HoldsData + strings.Join(others, ", "), nil
}

// RemoveObject deletes an object that we made, and returns nil when it is gone and listed no more. One that others hold
// is a *HeldError: ask again. What somebody else made stays.
func (c *Client) RemoveObject(ctx context.Context, o resource.NoObject) error {
	live, all, err := c.find(ctx, o)
	if kind, _, _ := o.Object(); apierrors.IsNotFound(err) && !isBuiltInGroup(kind.Group) {
		c.mapper.Reset() // This run may have stopped serving the version that discovery preferred.
		live, all, err = c.find(ctx, o)
	}
	if err == nil && made(live) {
		if o.Data == "" && live.GetDeletionTimestamp() == nil {
			if held, err := c.heldData(ctx, live, nil, c.ownerGraph()); err != nil {
				return err
			} else if held != "" {
				return errors.New("not deleted: " + held)
			}
		}
		if err := Deleted(all.Delete(ctx, live.GetName(), Only(live.GetUID()))); err != nil {
			return err
		}
		id := live.GetUID()
		if live, err = all.Get(ctx, live.GetName(), metav1.GetOptions{}); err == nil && live.GetUID() == id {
			return &HeldError{live.GetFinalizers()}
		}
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	return c.Forget(ctx, o.Name)
}
