package resource

import (
	"cmp"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// Grant gives a role to users, groups and service accounts.
type Grant struct {
	Role      string   `json:"role"`                // such as "ClusterRole view"
	Namespace string   `json:"namespace,omitempty"` // empty for the whole cluster
	Subjects  []string `json:"subjects"`            // such as "Group shop" or "ServiceAccount shop/deployer"
}

// GrantOf returns what a RoleBinding or ClusterRoleBinding grants, and nil for any other object.
func GrantOf(o *unstructured.Unstructured) *Grant {
	var binding rbacv1.RoleBinding // A ClusterRoleBinding has the same fields.
	if kind := o.GroupVersionKind(); kind.Group != rbacv1.GroupName || kind.Kind != "RoleBinding" && kind.Kind != "ClusterRoleBinding" ||
		runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &binding) != nil {
		return nil
	}
	out := &Grant{Role: binding.RoleRef.Kind + " " + binding.RoleRef.Name}
	if binding.Kind == "RoleBinding" {
		out.Namespace = binding.Namespace
	}
	for _, s := range binding.Subjects {
		if s.Kind == rbacv1.ServiceAccountKind {
			s.Name = cmp.Or(s.Namespace, binding.Namespace) + "/" + s.Name
		}
		out.Subjects = append(out.Subjects, s.Kind+" "+s.Name)
	}
	return out
}
