package workloadidentity

import (
	"fmt"
	"strconv"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// objects returns the policy and its binding. The policy runs again after webhooks, which may add sidecars, so each patch
// adds only what is missing. It uses JSON patches, because an apply configuration cannot set a projected volume's sources.
func (in injection) objects() []runtime.Object {
	meta, version := metav1.ObjectMeta{Name: "clusterctl-identity-" + in.role.Name}, admissionv1.SchemeGroupVersion.String()
	policy := admissionv1.MutatingAdmissionPolicySpec{
		FailurePolicy: new(admissionv1.Fail), ReinvocationPolicy: admissionv1.IfNeededReinvocationPolicy,
		MatchConstraints: &admissionv1.MatchResources{
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: in.role.Namespace}},
			ResourceRules: []admissionv1.NamedRuleWithOperations{{RuleWithOperations: admissionv1.RuleWithOperations{
				Operations: []admissionv1.OperationType{admissionv1.Create},
				Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}},
			}}},
		},
		MatchConditions: []admissionv1.MatchCondition{{Name: "service-account", Expression: `object.spec.?serviceAccountName.orValue("") in ` + celList(in.role.ServiceAccounts...)}},
	}
	for _, patches := range [][]string{in.podPatches(), in.containerPatches("initContainers"), in.containerPatches("containers")} {
		policy.Mutations = append(policy.Mutations, admissionv1.Mutation{
			PatchType: admissionv1.PatchTypeJSONPatch, JSONPatch: &admissionv1.JSONPatch{Expression: strings.Join(patches, " +\n")},
		})
	}
	return []runtime.Object{
		&admissionv1.MutatingAdmissionPolicy{TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: "MutatingAdmissionPolicy"}, ObjectMeta: meta, Spec: policy},
		&admissionv1.MutatingAdmissionPolicyBinding{
			TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: "MutatingAdmissionPolicyBinding"}, ObjectMeta: meta,
			Spec: admissionv1.MutatingAdmissionPolicyBindingSpec{PolicyName: meta.Name},
		},
	}
}

// podPatches returns CEL expressions for the lists of patches that add the volume.
func (in injection) podPatches() (out []string) {
	addUnless := func(present, path, value string) {
		out = append(out, fmt.Sprintf(`(%s ? [] : [JSONPatch{op: "add", path: %q, value: %s}])`, present, path, value))
	}
	// A rotation keeps the previous key for an hour, so a token must not last longer.
	sources := fmt.Sprintf(`dyn({"serviceAccountToken": {"path": dyn(%q), "audience": dyn(%q), "expirationSeconds": dyn(3600)}})`, tokenFile, in.audience)
	if in.config != "" {
		sources += fmt.Sprintf(`, dyn({"downwardAPI": {"items": [{"path": dyn(%q), "fieldRef": dyn({"fieldPath": "metadata.annotations['%s']"})}]}})`, configFile, configAnnotation)
		addUnless("has(object.metadata.annotations)", "/metadata/annotations", "{}")
		addUnless("false", "/metadata/annotations/"+strings.ReplaceAll(configAnnotation, "/", "~1"), strconv.Quote(in.config))
	}
	addUnless("has(object.spec.volumes)", "/spec/volumes", "[]")
	addUnless(hasEntry("object.spec.?volumes", volumeName), "/spec/volumes/-", fmt.Sprintf(`{"name": dyn(%q), "projected": dyn({"sources": [%s]})}`, volumeName, sources))
	return out
}

// containerPatches returns CEL expressions for the lists of patches to the containers in a field of the pod.
func (in injection) containerPatches(field string) (out []string) {
	addUnless := func(present, path, value string) {
		out = append(out, fmt.Sprintf(`object.spec.?%s.orValue([]).transformList(i, c, !%s, JSONPatch{op: "add", path: "/spec/%[1]s/" + string(i) + %[3]q, value: %s})`, field, present, path, value))
	}
	addUnless("has(c.volumeMounts)", "/volumeMounts", "[]")
	addUnless(hasEntry("c.?volumeMounts", volumeName), "/volumeMounts/-", fmt.Sprintf(`{"name": dyn(%q), "mountPath": dyn(%q), "readOnly": dyn(true)}`, volumeName, mountPath))
	addUnless("has(c.env)", "/env", "[]")
	for _, v := range in.env {
		names := []string{v.Name}
		if strings.HasSuffix(v.Name, "_REGION") { // Either variable could override the other.
			names = []string{"AWS_DEFAULT_REGION", "AWS_REGION"}
		}
		addUnless(hasEntry("c.?env", names...), "/env/-", fmt.Sprintf(`{"name": %q, "value": %q}`, v.Name, v.Value))
	}
	return out
}

// hasEntry tests whether an optional list has an entry with one of the names.
func hasEntry(list string, names ...string) string {
	return list + ".orValue([]).exists(e, e.name in " + celList(names...) + ")"
}

func celList(values ...string) string {
	var quoted []string
	for _, v := range values {
		quoted = append(quoted, strconv.Quote(v))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
