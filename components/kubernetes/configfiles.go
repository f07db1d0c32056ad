package kubernetes

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// The prefix keeps this file apart from one that a user placed for --audit-webhook-config-file.
const auditWebhookPath = components.KubernetesDir + "/clusterctl-audit-webhook.kubeconfig"

// auditWebhookFiles returns the kubeconfig of the audit webhook, if the spec has one.
func auditWebhookFiles(n components.Node) ([]resource.Resource, error) {
	w := n.Spec.Spec.Kubernetes.AuditWebhook
	if w == nil {
		return nil, nil
	}
	config, err := n.Texts.WebhookConfig(w.ConfigPath, w.CAPath)
	return []resource.Resource{components.Secret(n.Host.Name, auditWebhookPath, config)}, err
}

// UnusedConfigFiles returns the absence of a control-plane host's optional configuration files that the spec does not use.
func UnusedConfigFiles(s *spec.Cluster, host string) (out []resource.Resource) {
	if s.Spec.Kubernetes.AuditWebhook == nil {
		out = append(out, resource.NoFile{Host: host, Path: auditWebhookPath})
	}
	if s.Spec.Kubernetes.SchedulerConfigPath == "" {
		out = append(out, resource.NoFile{Host: host, Path: schedulerConfigPath})
	}
	return out
}

// decodeConfig decodes one document of the given kind with upstream's decoder. It rejects unknown and duplicate fields.
func decodeConfig[T runtime.Object](text []byte, kind schema.GroupVersionKind, register func(*runtime.Scheme) error) (config T, err error) {
	if err := checkKind(text, kind); err != nil {
		return config, err
	}
	scheme := runtime.NewScheme()
	if err := register(scheme); err != nil {
		return config, err
	}
	codecs := serializer.NewCodecFactory(scheme, serializer.EnableStrict)
	object, err := runtime.Decode(codecs.UniversalDecoder(kind.GroupVersion()), text)
	if err != nil {
		return config, fmt.Errorf("invalid %s: %w", kind.Kind, err)
	}
	return object.(T), nil
}

// checkKind requires a single YAML document of the given kind.
func checkKind(text []byte, kind schema.GroupVersionKind) error {
	var header metav1.TypeMeta
	if err := yaml.Unmarshal(text, &header); err != nil {
		return fmt.Errorf("invalid %s: %w", kind.Kind, err)
	}
	if header.GroupVersionKind() != kind {
		return fmt.Errorf("expected apiVersion %s and kind %s, got %q and %q", kind.GroupVersion(), kind.Kind, header.APIVersion, header.Kind)
	}
	return spec.CheckSingleDocument(text)
}
