package kubernetes

import (
	"fmt"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/audit/policy"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/resource"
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

func auditFile(n components.Node) (resource.File, error) {
	if path := n.Spec.Spec.Kubernetes.AuditPolicyPath; path != "" {
		return resource.File{Host: n.Host.Name, Path: auditPath, Mode: 0o600, Content: n.Texts.File(path)}, nil
	}
	return n.YAML(auditPath, auditPolicy())
}
