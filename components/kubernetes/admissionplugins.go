package kubernetes

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	policyconfigv1 "k8s.io/apiserver/pkg/admission/plugin/policy/config/apis/policyconfig/v1"
	resourcequotav1 "k8s.io/apiserver/pkg/admission/plugin/resourcequota/apis/resourcequota/v1"
	webhookadmissionv1 "k8s.io/apiserver/pkg/admission/plugin/webhook/config/apis/webhookadmission/v1"
	strictjson "sigs.k8s.io/json"
)

// admissionPluginChecks has a check for the JSON configuration of each admission plugin that takes one. The first five use
// upstream's types. The types of the others are in k8s.io/kubernetes (plugin/pkg/admission), which cannot be imported.
func admissionPluginChecks() map[string]func([]byte) error {
	return map[string]func([]byte) error{
		"MutatingAdmissionPolicy":    checkMutatingPolicyConfig,
		"MutatingAdmissionWebhook":   checkWebhookAdmissionConfig,
		"ResourceQuota":              checkResourceQuotaConfig,
		"ValidatingAdmissionPolicy":  checkValidatingPolicyConfig,
		"ValidatingAdmissionWebhook": checkWebhookAdmissionConfig,

		"EventRateLimit":           checkEventRateLimitConfig,
		"ImagePolicyWebhook":       checkImagePolicyConfig,
		"PodNodeSelector":          checkPodNodeSelectorConfig,
		"PodTolerationRestriction": checkPodTolerationConfig,
	}
}

// decodeFields decodes JSON and rejects unknown fields.
func decodeFields[T any](text []byte, into *T) error {
	unknown, err := strictjson.UnmarshalStrict(text, into)
	if err == nil && len(unknown) > 0 {
		return unknown[0]
	}
	return err
}

func decodeKind[T any](text []byte, kind schema.GroupVersionKind, into *T) error {
	if err := checkKind(text, kind); err != nil {
		return err
	}
	return decodeFields(text, into)
}

// checkHostPath checks an optional path of a file that the API server reads on its host.
func checkHostPath(field, value string) error {
	if value != "" && !path.IsAbs(value) {
		return fmt.Errorf("%s must be an absolute path on the control-plane hosts, got %q", field, value)
	}
	return nil
}

func checkMutatingPolicyConfig(text []byte) error {
	var c policyconfigv1.MutatingAdmissionPolicyConfiguration
	if err := decodeKind(text, policyconfigv1.SchemeGroupVersion.WithKind("MutatingAdmissionPolicyConfiguration"), &c); err != nil {
		return err
	}
	return checkHostPath("staticManifestsDir", c.StaticManifestsDir)
}

func checkValidatingPolicyConfig(text []byte) error {
	var c policyconfigv1.ValidatingAdmissionPolicyConfiguration
	if err := decodeKind(text, policyconfigv1.SchemeGroupVersion.WithKind("ValidatingAdmissionPolicyConfiguration"), &c); err != nil {
		return err
	}
	return checkHostPath("staticManifestsDir", c.StaticManifestsDir)
}

func checkWebhookAdmissionConfig(text []byte) error {
	var c webhookadmissionv1.WebhookAdmission
	if err := decodeKind(text, webhookadmissionv1.SchemeGroupVersion.WithKind("WebhookAdmissionConfiguration"), &c); err != nil {
		return err
	}
	if err := checkHostPath("kubeConfigFile", c.KubeConfigFile); err != nil {
		return err
	}
	return checkHostPath("staticManifestsDir", c.StaticManifestsDir)
}

func checkResourceQuotaConfig(text []byte) error {
	var c resourcequotav1.Configuration
	if err := decodeKind(text, resourcequotav1.SchemeGroupVersion.WithKind("ResourceQuotaConfiguration"), &c); err != nil {
		return err
	}
	for i, limited := range c.LimitedResources {
		if limited.Resource == "" {
			return fmt.Errorf("limitedResources[%d].resource is required", i)
		}
	}
	return nil
}

func checkEventRateLimitConfig(text []byte) error {
	var c struct {
		metav1.TypeMeta `json:",inline"`
		Limits          []struct {
			Type      string `json:"type"`
			QPS       int32  `json:"qps"`
			Burst     int32  `json:"burst"`
			CacheSize int32  `json:"cacheSize"`
		} `json:"limits"`
	}
	if err := decodeKind(text, schema.GroupVersionKind{Group: "eventratelimit.admission.k8s.io", Version: "v1alpha1", Kind: "Configuration"}, &c); err != nil {
		return err
	}
	if len(c.Limits) == 0 {
		return errors.New("limits must not be empty")
	}
	for i, limit := range c.Limits {
		switch {
		case !slices.Contains([]string{"Server", "Namespace", "User", "SourceAndObject"}, limit.Type):
			return fmt.Errorf("limits[%d].type must be Server, Namespace, User or SourceAndObject, got %q", i, limit.Type)
		case limit.QPS <= 0 || limit.Burst <= 0:
			return fmt.Errorf("limits[%d]: qps and burst must be positive", i)
		case limit.CacheSize < 0:
			return fmt.Errorf("limits[%d].cacheSize must not be negative", i)
		}
	}
	return nil
}

func checkImagePolicyConfig(text []byte) error {
	var c struct {
		ImagePolicy struct {
			KubeConfigFile string `json:"kubeConfigFile"`
			AllowTTL       int64  `json:"allowTTL"`
			DenyTTL        int64  `json:"denyTTL"`
			RetryBackoff   int64  `json:"retryBackoff"`
			DefaultAllow   bool   `json:"defaultAllow"`
		} `json:"imagePolicy"`
	}
	if err := decodeFields(text, &c); err != nil {
		return err
	}
	const maxTTLSeconds, maxBackoffMilliseconds = 1800, 300_000 // 0 selects the default, and -1 turns the setting off
	switch p := c.ImagePolicy; {
	case p.KubeConfigFile == "":
		return errors.New("imagePolicy.kubeConfigFile is required")
	case min(p.AllowTTL, p.DenyTTL) < -1 || max(p.AllowTTL, p.DenyTTL) > maxTTLSeconds:
		return fmt.Errorf("imagePolicy.allowTTL and denyTTL must be from -1 to %d seconds", maxTTLSeconds)
	case p.RetryBackoff < -1 || p.RetryBackoff > maxBackoffMilliseconds:
		return fmt.Errorf("imagePolicy.retryBackoff must be from -1 to %d milliseconds", maxBackoffMilliseconds)
	}
	return checkHostPath("imagePolicy.kubeConfigFile", c.ImagePolicy.KubeConfigFile)
}

func checkPodNodeSelectorConfig(text []byte) error {
	var c struct {
		Selectors map[string]string `json:"podNodeSelectorPluginConfig"`
	}
	if err := decodeFields(text, &c); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(c.Selectors)) {
		if _, err := labels.ConvertSelectorToLabelsMap(c.Selectors[key]); err != nil {
			return fmt.Errorf("podNodeSelectorPluginConfig.%s: %w", key, err)
		}
	}
	return nil
}

func checkPodTolerationConfig(text []byte) error {
	var c struct {
		metav1.TypeMeta `json:",inline"`
		Default         []corev1.Toleration `json:"default"`
		Whitelist       []corev1.Toleration `json:"whitelist"`
	}
	if err := decodeKind(text, schema.GroupVersionKind{Group: "podtolerationrestriction.admission.k8s.io", Version: "v1alpha1", Kind: "Configuration"}, &c); err != nil {
		return err
	}
	effects := []corev1.TaintEffect{"", corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute}
	for _, t := range slices.Concat(c.Default, c.Whitelist) {
		switch exists := t.Operator == corev1.TolerationOpExists; {
		case !exists && t.Operator != "" && t.Operator != corev1.TolerationOpEqual:
			return fmt.Errorf("toleration %q: operator must be Equal or Exists, got %q", t.Key, t.Operator)
		case !slices.Contains(effects, t.Effect):
			return fmt.Errorf("toleration %q: effect must be NoSchedule, PreferNoSchedule or NoExecute, got %q", t.Key, t.Effect)
		case exists && t.Value != "" || !exists && t.Key == "":
			return fmt.Errorf("toleration %q: operator Exists takes no value, and operator Equal requires a key", t.Key)
		}
	}
	return nil
}
