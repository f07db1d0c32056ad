package status

import (
	"encoding/json/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/provision/remedy"
)

type policies []networkingv1.NetworkPolicy

func (ps policies) restrictEgress(p corev1.Pod) []string {
	return ps.selecting(p, networkingv1.PolicyTypeEgress)
}

func (ps policies) restrictIngress(p corev1.Pod) []string {
	return ps.selecting(p, networkingv1.PolicyTypeIngress)
}

// selecting returns the policies that isolate a pod in one direction, each as NAMESPACE/NAME.
func (ps policies) selecting(p corev1.Pod, direction networkingv1.PolicyType) (names []string) {
	for _, policy := range ps {
		if policy.Namespace != p.Namespace || !slices.Contains(policy.Spec.PolicyTypes, direction) {
			continue
		}
		if selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector); err == nil && selector.Matches(labels.Set(p.Labels)) {
			names = append(names, policy.Namespace+"/"+policy.Name)
		}
	}
	return names
}

// policyFor returns a policy without rules for the pods of a built-in add-on.
func policyFor(p corev1.Pod, purpose string) networkingv1.NetworkPolicy {
	label := "k8s-app"
	if p.Labels[label] == "" {
		label = "app"
	}
	return networkingv1.NetworkPolicy{
		TypeMeta:   metav1.TypeMeta{APIVersion: networkingv1.SchemeGroupVersion.String(), Kind: "NetworkPolicy"},
		ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Spec.ServiceAccountName + "-" + purpose},
		Spec:       networkingv1.NetworkPolicySpec{PodSelector: metav1.LabelSelector{MatchLabels: map[string]string{label: p.Labels[label]}}},
	}
}

// dnsPolicy lets every pod query a DNS server.
func dnsPolicy(server corev1.Pod) networkingv1.NetworkPolicy {
	out, port := policyFor(server, "queries"), new(intstr.FromInt32(53))
	out.Spec.Ingress = []networkingv1.NetworkPolicyIngressRule{{Ports: []networkingv1.NetworkPolicyPort{
		{Protocol: new(corev1.ProtocolUDP), Port: port}, {Protocol: new(corev1.ProtocolTCP), Port: port},
	}}}
	return out
}

// egressPolicy lets an add-on make any connection, because the addresses of API servers, kubelets and name servers change.
func egressPolicy(addon corev1.Pod) networkingv1.NetworkPolicy {
	out := policyFor(addon, "egress")
	out.Spec.PolicyTypes, out.Spec.Egress = []networkingv1.PolicyType{networkingv1.PolicyTypeEgress}, []networkingv1.NetworkPolicyEgressRule{{}}
	return out
}

// allow returns the repair that applies policies.
func allow(spec string, allowing ...networkingv1.NetworkPolicy) *remedy.Repair {
	var documents []byte
	for _, policy := range allowing {
		document, _ := json.Marshal(policy, json.Deterministic(true)) // It has only strings and numbers.
		documents = append(documents, document...)
	}
	apply := remedy.Clusterctl("kubectl", spec, "--", "apply", "-f", "-")
	return remedy.Run(remedy.ChangeObjects, remedy.Do("change the NetworkPolicies that block it, or allow the traffic with further ones"),
		remedy.Command{"sh", "-c", "echo " + remedy.Word(string(documents)) + " | " + apply.String()})
}
