package kubernetes

import (
	"fmt"
	"slices"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/audit/policy"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
)

// CheckAuditPolicy validates a policy as the API server does, and also rejects unknown fields.
func CheckAuditPolicy(text []byte) error {
	err := yaml.UnmarshalStrict(text, new(auditv1.Policy))
	if err == nil {
		_, err = policy.LoadPolicyFromBytes(text)
	}
	if err != nil {
		return fmt.Errorf("invalid audit policy: %w", err)
	}
	return nil
}

// checkAuditVersion refuses what CheckAuditPolicy accepts and the node's API server does not. Before Kubernetes 1.36,
// the validation differs in one rule: it rejects the group "*" (k8s.io/apiserver, pkg/apis/audit/validation).
func checkAuditVersion(n components.Node, path string) error {
	if !release.Before(n.Release.Kubernetes, 36) {
		return nil
	}
	var parsed auditv1.Policy
	if err := yaml.Unmarshal(n.Texts.File(path), &parsed); err != nil {
		return fmt.Errorf("invalid audit policy: %w", err)
	}
	for i, rule := range parsed.Rules {
		if slices.ContainsFunc(rule.Resources, func(r auditv1.GroupResources) bool { return r.Group == "*" }) {
			return remedy.With(remedy.Refuse("%s: spec.kubernetes.auditPolicyPath: rules[%d] uses the group \"*\", which requires Kubernetes 1.36 or later",
				n.Spec.Path, i), remedy.Do("list the API groups by name"))
		}
	}
	return nil
}

func auditFile(n components.Node) (resource.File, error) {
	if path := n.Spec.Spec.Kubernetes.AuditPolicyPath; path != "" {
		return resource.File{Host: n.Host.Name, Path: auditPath, Mode: 0o600, Content: n.Texts.File(path)}, checkAuditVersion(n, path)
	}
	return n.YAML(auditPath, auditPolicy())
}
