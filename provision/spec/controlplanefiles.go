package spec

import "clusterctl/provision/remedy"

// AuditWebhook is a service that receives audit events.
type AuditWebhook struct {
	// Kubeconfig with the webhook's URL and embedded credentials. Relative to the spec file.
	ConfigPath string `json:"configPath" sensitive:"secret"`
	// PEM file with the CA certificate that verifies the webhook. It replaces the CA in the kubeconfig. Relative to the spec file.
	CAPath string `json:"caPath,omitempty"`
}

// checkControlPlaneFiles refuses flags that conflict with a configuration file.
func (v *validator) checkControlPlaneFiles() {
	k := v.c.Spec.Kubernetes
	const webhookFlag = "audit-webhook-config-file"
	if _, set := k.APIServerArgs[webhookFlag]; set && k.AuditWebhook != nil {
		v.add(at("kubernetes", "apiServerArgs").Key(webhookFlag), "cannot be used with spec.kubernetes.auditWebhook", remedy.Do("remove one of them"))
	}
	if k.SchedulerConfigPath == "" {
		return
	}
	for _, ignored := range []struct{ flag, field string }{
		{"contention-profiling", "enableContentionProfiling"},
		{"kube-api-burst", "clientConnection.burst"},
		{"kube-api-content-type", "clientConnection.contentType"},
		{"kube-api-qps", "clientConnection.qps"},
		{"profiling", "enableProfiling"},
	} {
		if _, set := k.SchedulerArgs[ignored.flag]; set {
			v.add(at("kubernetes", "schedulerArgs").Key(ignored.flag),
				"kube-scheduler ignores this flag when it has a configuration file; the equivalent field in "+k.SchedulerConfigPath+" is "+ignored.field, nil)
		}
	}
}
