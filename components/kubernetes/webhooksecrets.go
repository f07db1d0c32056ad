package kubernetes

import (
	"fmt"

	"clusterctl/components"
	"clusterctl/provision/spec"
)

// HostSecrets returns the kubeconfigs of the spec's webhooks.
func HostSecrets(s *spec.Cluster) (out []components.HostSecret) {
	add := func(field, from, path string) {
		out = append(out, components.HostSecret{Field: field + ".configPath", From: spec.Elsewhere{Path: from}, Path: path, On: components.OnControlPlanes})
	}
	if w := s.Spec.Kubernetes.AuditWebhook; w != nil {
		add("spec.kubernetes.auditWebhook", w.ConfigPath, auditWebhookPath)
	}
	if w := s.Spec.Authentication.Webhook; w != nil {
		add("spec.authentication.webhook", w.ConfigPath, tokenWebhookPath)
	}
	for i, w := range s.Spec.Authorization.Webhooks {
		add(fmt.Sprintf("spec.authorization.webhooks[%d]", i), w.ConfigPath, accessWebhookPath(w.Name))
	}
	return out
}
