package kubeadm

import (
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/components/hostconfig"
	"clusterctl/components/kubernetes"
	"clusterctl/provision/spec"
)

// liveKubeletConfig returns the configuration that the kubelet reports, with its flags and defaults applied, or nil.
func (m *Machine) liveKubeletConfig() map[string]any {
	var configz struct {
		Config map[string]any `json:"kubeletconfig"`
	}
	_ = json.Unmarshal(m.Files["configz"], &configz) // The translation warns if it is missing.
	return configz.Config
}

// liveField returns the field of the live configuration that shows the effect of a kubelet flag, or "".
func (m *Machine) liveField(flag string) string {
	if m.Files["configz"] == nil {
		return ""
	}
	return spec.KubeletField(flag)
}

// kubeletFields flattens a KubeletConfiguration. Zero values remain, but a zero duration selects the default.
func kubeletFields[T any](config T) map[string]string {
	fields := sameDurations(flatten(config))
	maps.DeleteFunc(fields, func(name, value string) bool {
		return value == "" || value == "0s" || name == "apiVersion" || name == "kind" || strings.HasPrefix(name, "logging.") && value == "0"
	})
	return fields
}

func topField(name string) string {
	field, _, _ := strings.Cut(name, ".")
	return field
}

func (m *Machine) runningKubeletFields() map[string]string {
	if live := m.liveKubeletConfig(); live != nil {
		return m.resolveKubeletLinks(kubeletFields(live))
	}
	return m.resolveKubeletLinks(kubeletFields(m.kubeletConfig()))
}

func (m *Machine) runningKubelet() settings {
	s, args := settings{}, m.kubeletFlags()
	maps.DeleteFunc(args, func(flag, _ string) bool { return m.liveField(flag) != "" })
	s.add("kubelet", m.runningKubeletFields())
	s.add("kubelet", args.effective("kubelet", ""))
	s.add("kubelet", overridden(m.commandLine("kubelet")))
	return s
}

// plannedKubelet takes upstream's defaults from the running kubelet: a field keeps its value if neither side sets it.
func (m *Machine) plannedKubelet(n components.Node) (settings, error) {
	config, err := kubernetes.KubeletConfiguration(n)
	if err != nil {
		return nil, err
	}
	running, declared, fields := m.runningKubeletFields(), kubeletFields(m.kubeletConfig()), kubeletFields(config)
	was, args := m.kubeletFlags(), parseFlags(kubernetes.KubeletArgs(n))
	flagged, kept := map[string]bool{}, map[string]bool{} // the fields that a flag sets now, and those whose flag stays
	for flag, value := range was {
		field := m.liveField(flag)
		flagged[field], kept[field] = true, args[flag] == value
	}
	maps.DeleteFunc(args, func(flag, _ string) bool { // clusterctl's own flags of this kind repeat the configuration.
		_, inSpec := n.Spec.Spec.Kubernetes.KubeletArgs[flag]
		field := m.liveField(flag)
		return field != "" && (kept[field] || !inSpec)
	})
	for name, value := range running {
		_, set := fields[name]
		if field := topField(name); kept[field] || !set && (!flagged[field] && declared[name] == "" || slices.Contains(kubeletDefaults(), name+"="+value)) {
			fields[name] = value
		}
	}
	s := settings{}
	s.add("kubelet", fields)
	s.add("kubelet", args.effective("kubelet", ""))
	return s, nil
}

// kubeletDefaults are upstream's values of fields that a configuration can spell out, but the spec cannot.
func kubeletDefaults() []string {
	return []string{"authorization.webhook.cacheAuthorizedTTL=5m0s", "authorization.webhook.cacheUnauthorizedTTL=30s", "cgroupsPerQOS=true", "port=10250"}
}

func nodeSettings(labels map[string]string, taints []corev1.Taint) settings {
	s := settings{}
	for key, value := range labels {
		s["node label "+key] = strconv.Quote(value)
	}
	for _, t := range taints {
		s["node taint "+t.Key+":"+string(t.Effect)] = strconv.Quote(t.Value)
	}
	return s
}

func (m *Machine) runningNode() settings { return nodeSettings(m.Node.Labels, m.Node.Spec.Taints) }

// plannedNode keeps the labels and taints that the spec does not name.
func (m *Machine) plannedNode(n components.Node) settings {
	s := m.runningNode()
	maps.Copy(s, nodeSettings(kubernetes.NodeLabels(n), kubernetes.RegistrationTaints(n)))
	return s
}

// staticPodName returns the name under which the spec lists a manifest, and whether it can list the file.
func staticPodName(file string) (string, bool) {
	if ext := path.Ext(file); slices.Contains([]string{".yaml", ".yml", ".json"}, ext) {
		return strings.TrimSuffix(path.Base(file), ext), true
	}
	return path.Base(file), false
}

func (m *Machine) runningStaticPods() settings {
	s := settings{}
	for _, file := range m.ownStaticPods() {
		name, _ := staticPodName(file)
		if _, twice := s["static-pod "+name]; twice {
			name = path.Base(file)
		}
		s["static-pod "+name] = hidden(string(m.Files[file]))
	}
	return s
}

func plannedStaticPods(n components.Node) settings {
	s := settings{}
	for _, pod := range hostconfig.Layers(n.Spec, n.Host).StaticPods() {
		s["static-pod "+pod.Name] = hidden(contentOf(n, pod.Value.FileContent))
	}
	return s
}

func contentOf(n components.Node, c spec.FileContent) string {
	if c.Source != "" {
		return string(n.Texts.File(c.Source))
	}
	return c.Content
}
