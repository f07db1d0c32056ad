package kubernetes

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/pki"
)

// reservedKey matches the labels and annotations of a Node that clusterctl and Karpenter act on.
var reservedKey = regexp.MustCompile(`^(clusterctl|([^/]+[.])?(karpenter[.]sh|clusterctl[.]local))/|^kubernetes[.]io/hostname$`)

// claimsPerList keeps each list below the limit of 100,000 characters for a CEL expression.
const claimsPerList = 200

// NodeIdentity returns an admission policy that keeps a kubelet from posing as another host, and from writing the parts of
// its Node that belong to controllers. NodeRestriction allows both. The policy judges only changes, so it rejects no update
// of a Node that already has such a value.
func NodeIdentity(nodes []components.Node) ([]resource.Resource, error) {
	const name, group = "clusterctl-node-identity", "admissionregistration.k8s.io/v1"
	var variables []admissionv1.Variable
	for _, f := range [][3]string{
		{"metadata", "labels", "{}"}, {"metadata", "annotations", "{}"}, {"metadata", "finalizers", "[]"}, {"metadata", "ownerReferences", "[]"},
		{"spec", "providerID", "''"}, {"spec", "podCIDRs", "[]"},
	} {
		value := fmt.Sprintf(".%s.?%s.orValue(%s)", f[0], f[1], f[2])
		variables = append(variables, admissionv1.Variable{Name: f[1], Expression: "dyn(object)" + value},
			admissionv1.Variable{Name: f[1] + "Before", Expression: "oldObject == null ? " + f[2] + " : dyn(oldObject)" + value})
	}
	claims, err := configuredClaims(nodes)
	if err != nil {
		return nil, err
	}
	configured := ""
	for list := range slices.Chunk(claims, claimsPerList) {
		v := admissionv1.Variable{Name: fmt.Sprint("configured", len(variables)), Expression: "[\n" + strings.Join(list, ",\n") + "\n]"}
		variables, configured = append(variables, v), configured+" || (object.metadata.name + ' ' + CLAIM) in variables."+v.Name
	}
	orConfigured := func(claim string) string { return strings.ReplaceAll(configured, "CLAIM", claim) }
	reservedUnchanged := func(field, exceptions string) string {
		return fmt.Sprintf("variables.%[1]s.all(k, !k.matches('%[2]s') || k in variables.%[1]sBefore && variables.%[1]sBefore[k] == variables.%[1]s[k]%[3]s) && "+
			"variables.%[1]sBefore.all(k, k in variables.%[1]s || !k.matches('%[2]s'))", field, reservedKey, exceptions)
	}
	meta := metav1.ObjectMeta{Name: name}
	return resource.Manifests(&admissionv1.ValidatingAdmissionPolicy{
		TypeMeta: metav1.TypeMeta{APIVersion: group, Kind: "ValidatingAdmissionPolicy"}, ObjectMeta: meta,
		Spec: admissionv1.ValidatingAdmissionPolicySpec{
			FailurePolicy: new(admissionv1.Fail),
			MatchConstraints: &admissionv1.MatchResources{ResourceRules: []admissionv1.NamedRuleWithOperations{{RuleWithOperations: admissionv1.RuleWithOperations{
				Operations: []admissionv1.OperationType{admissionv1.Create, admissionv1.Update},
				Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"nodes", "nodes/status"}},
			}}}},
			MatchConditions: []admissionv1.MatchCondition{{Name: "kubelet", Expression: fmt.Sprintf("request.userInfo.username.startsWith('%s')", pki.NodeUserPrefix)}},
			Variables:       variables,
			Validations: []admissionv1.Validation{
				{Message: "a kubelet can set only the provider ID of its own host",
					Expression: "variables.providerID == variables.providerIDBefore" + orConfigured("variables.providerID")},
				// An autoscaled host registers with its pool's label, which may have changed while the host was off.
				{Message: "a kubelet cannot change its hostname label, or the labels of clusterctl and Karpenter",
					Expression: reservedUnchanged("labels", " || k == 'kubernetes.io/hostname' && variables.labels[k] == object.metadata.name"+
						" || k == 'clusterctl/pool' && oldObject == null"+orConfigured("k + '=' + variables.labels[k]"))},
				{Message: "a kubelet cannot change the annotations of clusterctl and Karpenter", Expression: reservedUnchanged("annotations", "")},
				{Message: "a kubelet cannot change the pod CIDRs, finalizers or owners of its Node",
					Expression: "variables.podCIDRs == variables.podCIDRsBefore && variables.finalizers == variables.finalizersBefore && " +
						"variables.ownerReferences == variables.ownerReferencesBefore"},
			},
		},
	}, &admissionv1.ValidatingAdmissionPolicyBinding{
		TypeMeta: metav1.TypeMeta{APIVersion: group, Kind: "ValidatingAdmissionPolicyBinding"}, ObjectMeta: meta,
		Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{PolicyName: name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny}},
	})
}

// configuredClaims returns the provider IDs and reserved labels that kubelets are configured with, as CEL strings of the
// forms "NODE ID" and "NODE KEY=VALUE".
func configuredClaims(nodes []components.Node) (out []string, err error) {
	for _, n := range nodes {
		claims := []string{n.Host.Place.ProviderID}
		if n.Spec.KubeletLayers(n.Host.Pool).Sets("providerID") {
			config, err := mergedKubeletConfiguration(n)
			if err != nil {
				return nil, err
			}
			claims = append(claims, config.ProviderID)
		}
		for label := range strings.SplitSeq(extraKubeletArgs(n)["node-labels"], ",") {
			key, value, _ := strings.Cut(label, "=")
			if key = strings.TrimSpace(key); reservedKey.MatchString(key) && key != "clusterctl/pool" {
				claims = append(claims, key+"="+strings.TrimSpace(value))
			}
		}
		for _, claim := range claims {
			if claim != "" {
				out = append(out, strconv.Quote(n.Host.Name+" "+claim))
			}
		}
	}
	slices.Sort(out)
	return out, nil
}
