package csi

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

const (
	storageGroup  = "storage.k8s.io"
	snapshotGroup = "snapshot.storage.k8s.io"
	read          = "get list watch"
)

// allow builds a rule from space-separated resources and verbs.
func allow(group, resources, verbs string) rbacv1.PolicyRule {
	return rbacv1.PolicyRule{APIGroups: []string{group}, Resources: strings.Fields(resources), Verbs: strings.Fields(verbs)}
}

// sidecarRules are those of external-provisioner, external-attacher and external-resizer.
func sidecarRules() []rbacv1.PolicyRule {
	return []rbacv1.PolicyRule{
		allow("", "persistentvolumes", read+" create patch delete"),
		allow("", "persistentvolumeclaims", read+" update"),
		allow("", "persistentvolumeclaims/status", "patch"),
		allow("", "nodes pods", read),
		allow("", "events", "list watch create update patch"),
		allow(storageGroup, "storageclasses csinodes volumeattributesclasses", read),
		allow(storageGroup, "volumeattachments", read+" patch"),
		allow(storageGroup, "volumeattachments/status", "patch"),
		allow(snapshotGroup, "volumesnapshots volumesnapshotcontents", "get list"),
	}
}

func leaseRules() []rbacv1.PolicyRule {
	return []rbacv1.PolicyRule{allow("coordination.k8s.io", "leases", "get create update")}
}

// access returns the service account of a part of the driver, with its roles and bindings.
func (d driver) access(part string, r rules) []runtime.Object {
	meta := d.meta(part)
	global := metav1.ObjectMeta{Name: "clusterctl:" + meta.Name}
	subjects := []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Name: meta.Name, Namespace: meta.Namespace}}
	kind := func(kind string) metav1.TypeMeta {
		return metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: kind}
	}
	out := []runtime.Object{
		&corev1.ServiceAccount{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ServiceAccount"}, ObjectMeta: meta},
		&rbacv1.ClusterRole{TypeMeta: kind("ClusterRole"), ObjectMeta: global, Rules: r.cluster},
		&rbacv1.ClusterRoleBinding{
			TypeMeta: kind("ClusterRoleBinding"), ObjectMeta: global, Subjects: subjects,
			RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: global.Name},
		},
	}
	if len(r.namespaced) == 0 {
		return out
	}
	return append(out,
		&rbacv1.Role{TypeMeta: kind("Role"), ObjectMeta: meta, Rules: r.namespaced},
		&rbacv1.RoleBinding{TypeMeta: kind("RoleBinding"), ObjectMeta: meta, Subjects: subjects, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: meta.Name}},
	)
}
