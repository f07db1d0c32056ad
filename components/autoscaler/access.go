package autoscaler

import (
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/resource"
)

// Objects returns the autoscaler's permissions. It can neither read Secrets nor create pods.
func Objects() ([]resource.Resource, error) {
	allow := func(verbs, group, resources string, names ...string) rbacv1.PolicyRule {
		return rbacv1.PolicyRule{Verbs: strings.Fields(verbs), APIGroups: []string{group}, Resources: strings.Fields(resources), ResourceNames: names}
	}
	const read, classGroup = "get list watch", "autoscaling.clusterctl.local"
	kind := func(name string) metav1.TypeMeta {
		return metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: name}
	}
	global, local := metav1.ObjectMeta{Name: scaling.Name}, metav1.ObjectMeta{Name: scaling.Name, Namespace: metav1.NamespaceSystem}
	subjects := []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: user}}
	return resource.Manifests(
		&rbacv1.ClusterRole{TypeMeta: kind("ClusterRole"), ObjectMeta: global, Rules: []rbacv1.PolicyRule{
			allow(read, "", "namespaces persistentvolumeclaims persistentvolumes replicationcontrollers services"),
			allow(read, "apps", "daemonsets deployments replicasets statefulsets"),
			allow(read, "policy", "poddisruptionbudgets"),
			allow(read, "storage.k8s.io", "csinodes storageclasses volumeattachments"),
			allow(read+" patch update delete", "", "nodes"),
			allow(read+" delete", "", "pods"),
			allow("create", "", "pods/eviction"),
			allow("create patch", "", "events"),
			allow(read+" create patch update delete", "karpenter.sh", "nodeclaims nodeclaims/finalizers nodeclaims/status nodepools nodepools/finalizers nodepools/status"),
			allow(read+" create", classGroup, "hostclasses"),
			allow("create patch", "apiextensions.k8s.io", "customresourcedefinitions", "hostclasses."+classGroup, "nodeclaims.karpenter.sh", "nodepools.karpenter.sh"),
		}},
		&rbacv1.ClusterRoleBinding{TypeMeta: kind("ClusterRoleBinding"), ObjectMeta: global, Subjects: subjects,
			RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: scaling.Name}},
		&rbacv1.Role{TypeMeta: kind("Role"), ObjectMeta: local, Rules: []rbacv1.PolicyRule{
			allow("get update", "", "configmaps", scaling.Name),
			allow("get update", "coordination.k8s.io", "leases", scaling.Name),
			allow("create", "coordination.k8s.io", "leases"),
		}},
		&rbacv1.RoleBinding{TypeMeta: kind("RoleBinding"), ObjectMeta: local, Subjects: subjects,
			RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: scaling.Name}},
	)
}
