package kubernetes

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/provision/remedy"
)

// CheckAdmissionConfig validates an AdmissionConfiguration and the configuration of each of its plugins.
func CheckAdmissionConfig(text []byte) error {
	config, err := decodeConfig[*apiserverv1.AdmissionConfiguration](text, apiserverv1.SchemeGroupVersion.WithKind("AdmissionConfiguration"), apiserverv1.AddToScheme)
	if err != nil {
		return err
	}
	for i, plugin := range config.Plugins {
		err := checkAdmissionPlugin(plugin)
		if slices.ContainsFunc(config.Plugins[:i], func(p apiserverv1.AdmissionPluginConfiguration) bool { return p.Name == plugin.Name }) {
			err = errors.New("the plugin is listed twice")
		}
		if err != nil {
			return fmt.Errorf("plugins[%d] (%s): %w", i, plugin.Name, err)
		}
	}
	return nil
}

func checkAdmissionPlugin(plugin apiserverv1.AdmissionPluginConfiguration) error {
	checks := admissionPluginChecks()
	check, known := checks[plugin.Name]
	switch {
	case plugin.Name == "PodSecurity":
		return remedy.With(errors.New("clusterctl manages this plugin's configuration"), remedy.Do("set spec.kubernetes.podSecurity and spec.kubernetes.podSecurityExemptions instead"))
	case !known:
		return fmt.Errorf("must be an admission plugin that takes a configuration: %s", strings.Join(slices.Sorted(maps.Keys(checks)), ", "))
	case plugin.Path != "":
		return remedy.With(errors.New("path is not supported"), remedy.Do("embed the content of %s under \"configuration\"", plugin.Path))
	case plugin.Configuration == nil:
		return errors.New("configuration is required")
	}
	return check(plugin.Configuration.Raw)
}

// configuredPlugins returns the entries of the spec's AdmissionConfiguration.
func configuredPlugins(n components.Node) ([]apiserverv1.AdmissionPluginConfiguration, error) {
	k := n.Spec.Spec.Kubernetes
	if k.AdmissionConfigPath == "" {
		return nil, nil
	}
	var config apiserverv1.AdmissionConfiguration
	if err := yaml.Unmarshal(n.Texts.File(k.AdmissionConfigPath), &config); err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", k.AdmissionConfigPath, err)
	}
	for _, p := range config.Plugins {
		if slices.Contains(strings.Split(k.APIServerArgs["disable-admission-plugins"], ","), p.Name) {
			return nil, remedy.With(remedy.Refuse("%s: spec.kubernetes.admissionConfigPath: configures %s, which is in disable-admission-plugins",
				n.Spec.Path, p.Name), remedy.Do("remove the plugin from the file or from the flag"))
		}
	}
	return config.Plugins, nil
}

// configuredPluginNames returns the plugins that must be enabled for the spec's AdmissionConfiguration to take effect.
func configuredPluginNames(n components.Node) (names []string) {
	plugins, _ := configuredPlugins(n) // admissionFile reports the error
	for _, p := range plugins {
		names = append(names, p.Name)
	}
	return names
}
