package helm

import (
	"slices"

	release "helm.sh/helm/v4/pkg/release/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"clusterctl/components/resource"
)

var (
	claimResource = schema.GroupResource{Resource: "persistentvolumeclaims"}
	crdResource   = schema.GroupResource{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"}
)

func resourceOf(m resource.Manifest) schema.GroupResource {
	plural, _ := meta.UnsafeGuessKindToResource(m.Object.GroupVersionKind())
	return plural.GroupResource()
}

// podSpecOf returns the pod spec of a Job or Pod, or nil for another kind.
func podSpecOf(m resource.Manifest) map[string]any {
	path, ok := map[string][]string{"Pod": {"spec"}, "Job": {"spec", "template", "spec"}}[m.Object.GetKind()]
	if !ok {
		return nil
	}
	spec, _, _ := unstructured.NestedMap(m.Object.Object, path...)
	return spec
}

// hooksMayChange reports whether the pod of a hook may have the permission to change or delete a resource. It assumes
// so for a service account or role that the chart does not define.
func (r rendering) hooksMayChange(target schema.GroupResource, events ...release.HookEvent) bool {
	for _, hook := range r.hooksOf(events...) {
		spec := podSpecOf(hook)
		if spec == nil {
			continue
		}
		account, _ := spec["serviceAccountName"].(string)
		if account == "" {
			account, _ = spec["serviceAccount"].(string)
		}
		if account == "" {
			account = "default"
		}
		if account != "default" && r.named("ServiceAccount", account) == nil || r.grants(account, target) {
			return true
		}
	}
	return false
}

// grants reports whether a binding of the chart lets a service account change or delete a resource.
func (r rendering) grants(account string, target schema.GroupResource) bool {
	return slices.ContainsFunc(r.all(), func(m resource.Manifest) bool {
		var binding rbacv1.RoleBinding
		if kind := m.Object.GetKind(); kind != "RoleBinding" && kind != "ClusterRoleBinding" ||
			runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object.Object, &binding) != nil ||
			!slices.ContainsFunc(binding.Subjects, func(s rbacv1.Subject) bool { return s.Name == account }) {
			return false
		}
		var role rbacv1.ClusterRole
		defined := r.named(binding.RoleRef.Kind, binding.RoleRef.Name)
		if defined == nil || runtime.DefaultUnstructuredConverter.FromUnstructured(defined.Object, &role) != nil || role.AggregationRule != nil {
			return true
		}
		return slices.ContainsFunc(role.Rules, func(rule rbacv1.PolicyRule) bool {
			return allows(rule.APIGroups, target.Group) && allows(rule.Resources, target.Resource) && allows(rule.Verbs, "delete", "deletecollection", "patch", "update")
		})
	})
}

func allows(granted []string, wanted ...string) bool {
	return slices.ContainsFunc(granted, func(g string) bool { return g == "*" || slices.Contains(wanted, g) })
}

// named returns the object or hook with a kind and name, or nil.
func (r rendering) named(kind, name string) *unstructured.Unstructured {
	for _, m := range r.all() {
		if m.Object.GetKind() == kind && m.Object.GetName() == name {
			return m.Object
		}
	}
	return nil
}
