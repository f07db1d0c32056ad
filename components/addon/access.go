package addon

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// AccessTitle is the title of the add-on with the bindings of spec.access.
const AccessTitle = "access"

// Access returns the bindings of the spec's roles, and nil where it has none: one object for each role and namespace,
// whoever has it, so that entries may be written in any order. Namespaces that no add-on in before has are made where they are
// missing.
func Access(c *spec.Cluster, before []Addon) ([]Addon, error) {
	var order []binding
	subjects := map[binding][]rbacv1.Subject{}
	for _, a := range c.Spec.Access {
		for _, namespace := range namespacesOf(a) {
			b := binding{namespace, a.Role}
			if _, ok := subjects[b]; !ok {
				order = append(order, b)
			}
			for _, s := range subjectsOf(a) {
				if !slices.Contains(subjects[b], s) {
					subjects[b] = append(subjects[b], s)
				}
			}
		}
	}
	var out []runtime.Object
	made := map[string]bool{"": true, metav1.NamespaceDefault: true, metav1.NamespaceSystem: true}
	for _, a := range before {
		for _, o := range a.Objects {
			if name, ok := strings.CutPrefix(o.Key().Name, "Namespace//"); ok {
				made[name] = true
			}
		}
	}
	for _, b := range order {
		if !made[b.namespace] {
			out = append(out, &corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{Name: b.namespace}})
			made[b.namespace] = true
		}
		out = append(out, b.object(subjects[b]))
	}
	if len(out) == 0 {
		return nil, nil
	}
	objects, err := resource.Manifests(out...)
	return []Addon{{Title: AccessTitle, Objects: objects, Last: true}}, err
}

// binding is a role in a namespace; empty: in the whole cluster.
type binding struct{ namespace, role string }

func (b binding) object(subjects []rbacv1.Subject) runtime.Object {
	meta := metav1.ObjectMeta{Name: "clusterctl:access:" + b.role, Namespace: b.namespace}
	role := rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: b.role}
	version := rbacv1.SchemeGroupVersion.String()
	if b.namespace == "" {
		return &rbacv1.ClusterRoleBinding{TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: "ClusterRoleBinding"}, ObjectMeta: meta, RoleRef: role, Subjects: subjects}
	}
	return &rbacv1.RoleBinding{TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: "RoleBinding"}, ObjectMeta: meta, RoleRef: role, Subjects: subjects}
}

func namespacesOf(a spec.Access) []string {
	if len(a.Namespaces) == 0 {
		return []string{""}
	}
	return a.Namespaces
}

func subjectsOf(a spec.Access) []rbacv1.Subject {
	var out []rbacv1.Subject
	for _, name := range a.Groups {
		out = append(out, rbacv1.Subject{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: name})
	}
	for _, name := range a.Users {
		if account, ok := strings.CutPrefix(name, "system:serviceaccount:"); ok && strings.Count(account, ":") == 1 {
			namespace, name, _ := strings.Cut(account, ":")
			out = append(out, rbacv1.Subject{Kind: rbacv1.ServiceAccountKind, Namespace: namespace, Name: name})
			continue
		}
		out = append(out, rbacv1.Subject{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: name})
	}
	return out
}

// runtimeClasses returns what pods name to be run in another way; nil: there is only one.
func runtimeClasses(c *spec.Cluster) ([]Addon, error) {
	var classes []runtime.Object
	for _, r := range c.Spec.RuntimeClasses {
		class := &nodev1.RuntimeClass{
			TypeMeta:   metav1.TypeMeta{APIVersion: nodev1.SchemeGroupVersion.String(), Kind: "RuntimeClass"},
			ObjectMeta: metav1.ObjectMeta{Name: r.Name}, Handler: r.Name,
		}
		if len(r.NodeSelector) > 0 {
			class.Scheduling = &nodev1.Scheduling{NodeSelector: r.NodeSelector}
		}
		classes = append(classes, class)
	}
	if len(classes) == 0 {
		return nil, nil
	}
	objects, err := resource.Manifests(classes...)
	return []Addon{{Title: "runtime classes", Objects: objects}}, err
}
