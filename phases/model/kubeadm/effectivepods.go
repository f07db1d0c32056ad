package kubeadm

import (
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/adoption"
	etcdcomponent "clusterctl/components/etcd"
	"clusterctl/components/kubernetes"
	"clusterctl/phases/model/fileuse"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// podSettings returns the fields of a pod that a service on the host does not have.
func podSettings(p corev1.Pod, name string) map[string]string {
	out := map[string]string{}
	if len(p.Spec.Containers) == 0 {
		return out
	}
	first := p.Spec.Containers[0]
	maps.Copy(out, overridden(slices.Concat(first.Command, first.Args)))
	for _, v := range first.Env {
		out["variable "+v.Name] = hidden(v.String())
	}
	for _, alias := range p.Spec.HostAliases {
		for _, hostname := range alias.Hostnames {
			out["hostAlias "+hostname] = alias.IP
		}
	}
	sidecars := p.Spec.Containers[1:]
	first.Command, first.Args, first.Env, p.Spec.Containers, p.Spec.HostAliases = nil, nil, nil, nil, nil
	if p.Name == name {
		p.Name = ""
	}
	for prefix, fields := range map[string]map[string]string{
		"pod.metadata.": flatten(p.ObjectMeta), "pod.container.": flatten(first), "pod.spec.": flatten(p.Spec),
	} {
		for field, value := range fields {
			out[prefix+field] = hidden(value)
		}
	}
	for _, c := range sidecars {
		out["pod.spec.sidecars"] = strings.TrimPrefix(out["pod.spec.sidecars"]+","+c.Name, ",")
	}
	return out
}

// runningControlPlane returns the settings of kubeadm's static pods, or of the services that have replaced them.
func (m *Machine) runningControlPlane() settings {
	s := settings{}
	for _, name := range adoption.StaticPods() {
		p := m.pod(name)
		for flag, value := range p.flags {
			p.flags[flag] = fileuse.ReplacePaths(value, p.onHost)
		}
		if len(p.flags) == 0 {
			p.flags = parseFlags(m.commandLine(name + "-command"))
		}
		if len(p.flags) > 0 && m.isControlPlane() {
			s.add(name, p.flags.effective(name, coreVersion(m.Node.Status.NodeInfo.KubeletVersion)))
			s.add(name, podSettings(p.manifest, name))
		}
	}
	return s
}

func (m *Machine) plannedControlPlane(n components.Node) (settings, error) {
	s := settings{}
	if !n.IsControlPlane() {
		return s, nil
	}
	commands := map[string][]string{apiServer: kubernetes.APIServerArgs(n), controllerManager: kubernetes.ControllerManagerArgs(n), scheduler: kubernetes.SchedulerArgs(n)}
	if n.Inventory.RunsEtcd(n.Host) {
		var err error
		if commands[etcd], err = etcdcomponent.Args(n); err != nil {
			return nil, err
		}
	}
	for name, args := range commands {
		s.add(name, parseFlags(args).effective(name, n.Spec.Spec.Kubernetes.Version))
		p, variables := m.pod(name).manifest.Spec, specVariables(n, name)
		for _, alias := range p.HostAliases {
			for _, hostname := range alias.Hostnames {
				s[name+" hostAlias "+hostname] = m.hostsEntry(hostname)
			}
		}
		for _, c := range p.Containers {
			for _, v := range c.Env {
				if value, ok := variables[v.Name]; ok {
					s[name+" variable "+v.Name] = hidden((&corev1.EnvVar{Name: v.Name, Value: value}).String())
				}
			}
		}
	}
	return s, nil
}

// hostsEntry returns the first address that the host's /etc/hosts has for a name, or "".
func (m *Machine) hostsEntry(name string) string {
	for line := range strings.Lines(string(m.Files["/etc/hosts"])) {
		line, _, _ = strings.Cut(line, "#")
		if fields := strings.Fields(line); len(fields) > 1 && slices.Contains(fields[1:], name) {
			return fields[0]
		}
	}
	return ""
}

// servingCertificates maps the names in clusterctl's table to kubeadm's files.
func servingCertificates() map[string]string {
	return map[string]string{pki.APIServer: "apiserver", pki.EtcdServer: "etcd/server", pki.EtcdPeer: "etcd/peer"}
}

func (s settings) addNames(certificate string, names []string) {
	for _, name := range names {
		s["certificate "+certificate+" name "+strings.ToLower(name)] = hidden("listed")
	}
}

func (m *Machine) runningCertificates() settings {
	s := settings{}
	for name, file := range servingCertificates() {
		if name == pki.APIServer || m.Files[adoption.Manifest(etcd)] != nil {
			chain, _ := certutil.ParseCertsPEM(m.Files[components.PKIDir+"/"+file+".crt"])
			s.addNames(file, sans(chain))
		}
	}
	return s
}

func plannedCertificates(n components.Node) settings {
	s := settings{}
	if n.Host.Role != inventory.ControlPlane {
		return s
	}
	for _, r := range pki.Table(n.Spec, n.Inventory, nil) {
		if file, ok := servingCertificates()[r.Name]; ok && r.Host == n.Host.Name {
			s.addNames(file, r.DNSNames)
			for _, ip := range r.IPs {
				s.addNames(file, []string{ip.String()})
			}
		}
	}
	return s
}

// proxySettings returns the fields of a KubeProxyConfiguration that do not have their defaults.
func proxySettings(fields flags) flags {
	maps.DeleteFunc(fields, func(field, value string) bool {
		explicitZero := slices.Contains([]string{"conntrack.maxPerCore", "iptables.localhostNodePorts", "oomScoreAdj"}, field) || strings.HasPrefix(field, "featureGates.")
		return value == "" || !explicitZero && slices.Contains([]string{"0", "0s", "false"}, value)
	})
	fields.omit(map[string][]string{
		"apiVersion": {"kubeproxy.config.k8s.io/v1alpha1"}, "kind": {"KubeProxyConfiguration"}, "bindAddress": {"0.0.0.0", "::"}, "mode": {"iptables"},
		"healthzBindAddress": {"0.0.0.0:10256", "[::]:10256"}, "metricsBindAddress": {"127.0.0.1:10249"},
	})
	return fields
}

// sameDurations spells each duration in one way.
func sameDurations(fields map[string]string) map[string]string {
	for name, value := range fields {
		if d, err := time.ParseDuration(value); err == nil && value != "0" {
			fields[name] = d.String()
		}
	}
	return fields
}

func (c *Cluster) runningProxy() settings {
	s := settings{}
	d := c.proxyDaemonSet()
	if d == nil {
		return s
	}
	var config map[string]any
	_ = yaml.Unmarshal([]byte(c.ProxyConfig), &config) // The translation reports the error.
	template := d.Spec.Template
	s.add(spec.KubeProxy, sameDurations(proxySettings(flatten(config))))
	s.add(spec.KubeProxy, podSettings(corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}, ""))
	s.add(spec.KubeProxy, parseFlags(slices.Concat(template.Spec.Containers[0].Command, template.Spec.Containers[0].Args)).effective(spec.KubeProxy, ""))
	return s
}

func plannedProxy(n components.Node) (settings, error) {
	s := settings{}
	if !components.ServicesOf(n.Spec.Spec.Network).Proxied {
		return s, nil
	}
	config, args, err := kubernetes.ProxySettings(n)
	s.add(spec.KubeProxy, sameDurations(proxySettings(flatten(config))))
	s.add(spec.KubeProxy, flags(args).effective(spec.KubeProxy, ""))
	return s, err
}
