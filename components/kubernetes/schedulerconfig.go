package kubernetes

import (
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	componentconfig "k8s.io/component-base/config/v1alpha1"
	schedulerv1 "k8s.io/kube-scheduler/config/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
)

const schedulerConfigPath = components.KubernetesDir + "/clusterctl-scheduler.yaml"

// CheckSchedulerConfig validates a KubeSchedulerConfiguration against its types and the settings that clusterctl manages.
func CheckSchedulerConfig(text []byte) error {
	config, err := decodeConfig[*schedulerv1.KubeSchedulerConfiguration](text, schedulerv1.SchemeGroupVersion.WithKind("KubeSchedulerConfiguration"), schedulerv1.AddToScheme)
	if err != nil {
		return err
	}
	if path := config.ClientConnection.Kubeconfig; path != "" && path != schedulerConf {
		return remedy.With(errors.New("clientConnection.kubeconfig is managed by clusterctl"), remedy.Do("remove the kubeconfig path from the file"))
	}
	election := config.LeaderElection
	election.LeaderElect = nil
	if !ptr.Deref(config.LeaderElection.LeaderElect, true) || election != (componentconfig.LeaderElectionConfiguration{}) {
		return remedy.With(errors.New("leaderElection is managed by clusterctl"), remedy.Do("remove it from the file, and set any lease durations in spec.kubernetes.schedulerArgs"))
	}
	isDefault := func(p schedulerv1.KubeSchedulerProfile) bool { // Only a single profile gets the default name.
		return ptr.Deref(p.SchedulerName, "") == corev1.DefaultSchedulerName || p.SchedulerName == nil && len(config.Profiles) == 1
	}
	if len(config.Profiles) > 0 && !slices.ContainsFunc(config.Profiles, isDefault) {
		return remedy.With(errors.New("no profile is named default-scheduler, so cluster DNS and most other pods would never be scheduled"),
			remedy.Do("add a profile with schedulerName: default-scheduler"))
	}
	return nil
}

// schedulerConfig returns the spec's configuration with the defaults that flags cannot set beside a configuration file. The
// document stays untyped, because the types would add empty fields that older schedulers reject.
func schedulerConfig(n components.Node) (map[string]any, error) {
	path := n.Spec.Spec.Kubernetes.SchedulerConfigPath
	config := map[string]any{}
	if err := yaml.Unmarshal(n.Texts.File(path), &config); err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	for name, value := range config {
		if value == nil {
			delete(config, name)
		}
	}
	if _, set := config["enableProfiling"]; !set {
		config["enableProfiling"] = false
	}
	return config, nil
}

// schedulerFiles returns the scheduler's configuration file, if the spec has one.
func schedulerFiles(n components.Node) ([]resource.Resource, error) {
	if n.Spec.Spec.Kubernetes.SchedulerConfigPath == "" {
		return nil, nil
	}
	config, err := schedulerConfig(n)
	if err != nil {
		return nil, err
	}
	if err := unstructured.SetNestedField(config, schedulerConf, "clientConnection", "kubeconfig"); err != nil {
		return nil, err
	}
	file, err := n.YAML(schedulerConfigPath, config)
	file.Secret = slices.ContainsFunc(extenders(config), func(e map[string]any) bool {
		_, hasKey, _ := unstructured.NestedFieldNoCopy(e, "tlsConfig", "keyData")
		return hasKey
	})
	return []resource.Resource{file}, err
}

// schedulerConfigArgs adds the flags for the configuration file. The scheduler ignores --profiling then, but auditors read it.
func schedulerConfigArgs(n components.Node, args map[string]string) {
	if n.Spec.Spec.Kubernetes.SchedulerConfigPath == "" {
		return
	}
	args["config"] = schedulerConfigPath
	if config, err := schedulerConfig(n); err == nil && config["enableProfiling"] == true { // schedulerFiles reports the error
		args["profiling"] = "true"
	}
}

// PortableSchedulerConfig returns the spec's configuration without keys and without references to files on hosts, so that
// a scheduler can load it on another machine. It is nil if the spec has none.
func PortableSchedulerConfig(n components.Node) ([]byte, error) {
	if n.Spec.Spec.Kubernetes.SchedulerConfigPath == "" {
		return nil, nil
	}
	config, err := schedulerConfig(n)
	if err != nil {
		return nil, err
	}
	unstructured.RemoveNestedField(config, "clientConnection", "kubeconfig")
	for _, e := range extenders(config) {
		delete(e, "tlsConfig")
	}
	return yaml.Marshal(config)
}

func extenders(config map[string]any) (out []map[string]any) {
	list, _ := config["extenders"].([]any)
	for _, item := range list {
		if e, ok := item.(map[string]any); ok {
			out = append(out, e)
		}
	}
	return out
}
