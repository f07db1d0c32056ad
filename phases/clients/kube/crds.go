package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/util/retry"

	"clusterctl/components/resource"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// IsBuiltIn reports whether Kubernetes itself defines the kind of an object.
func IsBuiltIn(o *unstructured.Unstructured) bool { return isBuiltInGroup(o.GroupVersionKind().Group) }

func isBuiltInGroup(group string) bool {
	return scheme.Scheme.IsGroupRegistered(group) || slices.Contains(extensionGroups, group)
}

// extensionGroups hold the objects that add kinds or admission rules to the API.
var extensionGroups = []string{"admissionregistration.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io"}

// ExtendsAPI reports whether an object adds kinds or admission rules to the API.
func ExtendsAPI(o *unstructured.Unstructured) bool {
	return slices.Contains(extensionGroups, o.GroupVersionKind().Group)
}

// yields returns why an object from a chart's crds/ directory must not replace the live one. It is empty if it may.
func yields(m resource.Manifest, live *unstructured.Unstructured) remedy.Problem {
	if !m.Shared {
		return remedy.Problem{}
	}
	release := ReleaseOf(live)
	switch {
	case !made(live) && release != "":
		return remedy.Problem{Cause: "it belongs to Helm release " + release}
	case !made(live) && appliedBy(live, FieldManager) < 0:
		return remedy.Problemf("clusterctl did not create it").With(remedy.Do("to allow updates from the chart").Run("clusterctl", "kubectl", "SPEC", "--", "label", strings.ToLower(live.GetKind()), live.GetName(), MadeLabel+"=true"))
	case m.Prunes:
		return remedy.Problem{}
	}
	if lost := sets.List(schemaPaths(live).Difference(schemaPaths(m.Object))); len(lost) > 0 {
		return remedy.Problem{Cause: "the chart's copy lacks " + prose.Few(lost)}
	}
	return remedy.Problem{}
}

// schemaPaths returns the versions that a CRD serves and their fields, such as v1.spec.size. The API server hides a field
// from all clients as soon as the schema lacks it.
func schemaPaths(crd *unstructured.Unstructured) sets.Set[string] {
	paths := sets.New[string]()
	var collect func(path string, schema map[string]any)
	collect = func(path string, schema map[string]any) {
		paths.Insert(path)
		properties, _ := schema["properties"].(map[string]any)
		for name, property := range properties {
			nested, _ := property.(map[string]any)
			collect(path+"."+name, nested)
		}
		for _, key := range []string{"items", "additionalProperties"} {
			if nested, ok := schema[key].(map[string]any); ok {
				collect(path, nested)
			}
		}
	}
	for _, version := range servedVersions(crd) {
		root, _, _ := unstructured.NestedFieldNoCopy(version, "schema", "openAPIV3Schema")
		schema, _ := root.(map[string]any)
		collect(fmt.Sprint(version["name"]), schema)
	}
	return paths
}

func servedVersions(crd *unstructured.Unstructured) []map[string]any {
	field, _, _ := unstructured.NestedFieldNoCopy(crd.Object, "spec", "versions")
	versions, _ := field.([]any)
	var out []map[string]any
	for _, v := range versions {
		if version, _ := v.(map[string]any); version["served"] == true {
			out = append(out, version)
		}
	}
	return out
}

// listableVersion returns the stored version if the CRD still serves it, which needs no conversion, or else a served one.
func listableVersion(crd *unstructured.Unstructured, stored string) string {
	served := servedVersions(crd)
	if len(served) == 0 || slices.ContainsFunc(served, func(v map[string]any) bool { return v["name"] == stored }) {
		return stored
	}
	return fmt.Sprint(served[0]["name"])
}

// migrateManagedFields moves the managedFields of a custom resource to the API version of o, if o cannot be applied
// otherwise. Server-side apply converts an object to the version of each entry, and fails on a field that an older schema
// lacks. That happens only without a conversion webhook, so the paths are the same in all versions.
func (c *Client) migrateManagedFields(ctx context.Context, o, live *unstructured.Unstructured, manager string) error {
	otherVersion := func(e metav1.ManagedFieldsEntry) bool { return e.APIVersion != o.GetAPIVersion() }
	if IsBuiltIn(o) || !slices.ContainsFunc(live.GetManagedFields(), otherVersion) {
		return nil
	}
	if _, err := c.apply(ctx, o, manager, []string{metav1.DryRunAll}); err == nil || !unconvertible.MatchString(err.Error()) {
		return nil // Applying the object reports any other error.
	}
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		live, err := c.Get(ctx, o)
		if err != nil {
			return err
		}
		fields := live.GetManagedFields()
		for i := range fields {
			fields[i].APIVersion = o.GetAPIVersion()
		}
		return c.patchMetadata(ctx, live, metav1.ObjectMeta{ResourceVersion: live.GetResourceVersion(), ManagedFields: fields})
	})
}
