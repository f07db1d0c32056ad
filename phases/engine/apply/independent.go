package apply

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"clusterctl/components/resource"
	"clusterctl/phases/model/plan"
)

// parallelObjects limits how many objects are applied at the same time.
const parallelObjects = 16

// unorderedKinds are the kinds whose objects do not depend on each other, and compete for no address, port or node.
var unorderedKinds = []string{
	"Namespace", "ServiceAccount", "ConfigMap", "Secret", "ResourceQuota", "LimitRange", "NetworkPolicy.networking.k8s.io",
	"Role.rbac.authorization.k8s.io", "RoleBinding.rbac.authorization.k8s.io", "ClusterRole.rbac.authorization.k8s.io", "ClusterRoleBinding.rbac.authorization.k8s.io",
}

// independent returns how many of the first steps can run at the same time. The result is at least 1.
func independent(steps []plan.Step) int {
	kind, n := appliedKind(steps[0]), 1
	for slices.Contains(unorderedKinds, kind.String()) && n < min(len(steps), parallelObjects) && appliedKind(steps[n]) == kind {
		n++
	}
	return n
}

// appliedKind is empty for a step that applies no object.
func appliedKind(s plan.Step) schema.GroupKind {
	if m, ok := s.Want.(resource.Manifest); ok {
		return m.Object.GroupVersionKind().GroupKind()
	}
	return schema.GroupKind{}
}
