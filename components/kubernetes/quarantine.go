package kubernetes

import (
	"fmt"
	"strconv"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/components/resource"
)

// Quarantine returns an admission policy that keeps pods away from the named Nodes. Such a Node can register, so that
// clusterctl can report it. It keeps the not-ready taint that every new Node gets, and pods that tolerate the taint
// cannot be bound to it.
func Quarantine(nodes []string) ([]resource.Resource, error) {
	const name, group = "clusterctl-removed-hosts", "admissionregistration.k8s.io/v1"
	var quoted []string
	for _, n := range nodes {
		quoted = append(quoted, strconv.Quote(n))
	}
	rule := func(op admissionv1.OperationType, plural string) admissionv1.NamedRuleWithOperations {
		return admissionv1.NamedRuleWithOperations{RuleWithOperations: admissionv1.RuleWithOperations{Operations: []admissionv1.OperationType{op},
			Rule: admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{plural}}}}
	}
	tainted := func(node string) string {
		return fmt.Sprintf("dyn(%s).spec.?taints.orValue([]).exists(t, t.key == %q && t.effect == 'NoSchedule')", node, corev1.TaintNodeNotReady)
	}
	objects := []runtime.Object{&admissionv1.ValidatingAdmissionPolicy{
		TypeMeta: metav1.TypeMeta{APIVersion: group, Kind: "ValidatingAdmissionPolicy"}, ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: admissionv1.ValidatingAdmissionPolicySpec{
			FailurePolicy:    new(admissionv1.Ignore),
			MatchConstraints: &admissionv1.MatchResources{ResourceRules: []admissionv1.NamedRuleWithOperations{rule(admissionv1.Update, "nodes"), rule(admissionv1.Create, "pods/binding")}},
			MatchConditions: []admissionv1.MatchCondition{{Name: "removed-host",
				Expression: "(request.kind.kind == 'Node' ? request.name : dyn(object).target.name) in [" + strings.Join(quoted, ", ") + "]"}},
			Validations: []admissionv1.Validation{{Message: "the host of this node was removed from the cluster",
				Expression: "request.kind.kind == 'Node' && (" + tainted("object") + " || !" + tainted("oldObject") + ")"}},
		},
	}, &admissionv1.ValidatingAdmissionPolicyBinding{
		TypeMeta: metav1.TypeMeta{APIVersion: group, Kind: "ValidatingAdmissionPolicyBinding"}, ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{PolicyName: name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny}},
	}}
	return resource.Manifests(objects...)
}
