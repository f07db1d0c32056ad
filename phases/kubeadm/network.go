package kubeadm

import (
	"cmp"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/provision/spec"
)

// network keeps the cluster's CNI and CoreDNS, and takes over kube-proxy.
func (t *translation) network() {
	n := &t.out.Network
	n.CNI, n.DaemonSet = "none", t.cniDaemonSet()
	if domain := t.clusterDomain(); domain != "cluster.local" {
		n.ClusterDomain = domain
	}
	if n.PodCIDR == "" {
		n.PodCIDR, t.guessedPodCIDR = podRanges(t.cluster.PodIPs, n.ServiceCIDR), true
		t.warn(nil, "set spec.network.podCIDR to the address pool of your CNI", "the cluster has no podSubnet, so spec.network.podCIDR is a guess from the addresses of its pods")
	}
	t.out.Addons = spec.Addons{Metrics: "none", DNS: spec.DNS{Server: "none"}}
	t.kubeProxy()
}

// cniDaemonSet returns the DaemonSet that installs a CNI configuration, as namespace/name, or "".
func (t *translation) cniDaemonSet() string {
	var found []string
	for _, d := range t.cluster.DaemonSets {
		installs := slices.ContainsFunc(d.Spec.Template.Spec.Volumes, func(v corev1.Volume) bool {
			return v.HostPath != nil && strings.HasPrefix(components.CNIConfDir+"/", path.Clean(v.HostPath.Path)+"/") && strings.Contains(v.HostPath.Path, "cni")
		})
		chained := slices.ContainsFunc([]string{"istio", "linkerd", "multus", "whereabouts"}, func(name string) bool { return strings.Contains(d.Name, name) })
		if installs && !chained && d.Spec.Template.Spec.HostNetwork && d.Status.DesiredNumberScheduled > 0 {
			found = append(found, d.Namespace+"/"+d.Name)
		}
	}
	if len(found) == 1 {
		return found[0]
	}
	if t.cluster.APIError == nil {
		t.warn(nil, "set spec.network.daemonSet, so that rollouts wait for the CNI on each node", "cannot tell which DaemonSet is the CNI")
	}
	return ""
}

// podRanges returns, for each family of the Service ranges, the smallest usual range that contains the pods' addresses.
func podRanges(ips []string, serviceCIDR string) string {
	var out []string
	for _, services := range spec.ParseCIDRs(serviceCIDR) {
		var covering netip.Prefix
		for _, text := range ips {
			ip, err := netip.ParseAddr(text)
			if err != nil || ip.Is4() != services.Addr().Is4() {
				continue
			}
			bits := map[bool]int{true: 16, false: 56}[ip.Is4()]
			for covering = cmp.Or(covering, netip.PrefixFrom(ip, bits).Masked()); !covering.Contains(ip); {
				covering = netip.PrefixFrom(covering.Addr(), covering.Bits()-1).Masked()
			}
		}
		if covering.IsValid() {
			out = append(out, covering.String())
		}
	}
	return strings.Join(out, ",")
}

func (t *translation) kubeProxy() {
	n := &t.out.Network
	i := slices.IndexFunc(t.cluster.DaemonSets, func(d appsv1.DaemonSet) bool {
		return d.Namespace == metav1.NamespaceSystem && d.Name == spec.KubeProxy
	})
	if t.cluster.APIError != nil {
		return
	}
	if i < 0 || t.cluster.DaemonSets[i].Status.DesiredNumberScheduled == 0 { // Some CNIs disable it with a node selector.
		n.KubeProxy = "none"
		return
	}
	d := t.cluster.DaemonSets[i]
	if d.Spec.Template.Spec.Affinity != nil || int(d.Status.DesiredNumberScheduled) != len(t.cluster.Machines) {
		t.block(nil, "let the DaemonSet select every node, without an affinity", "DaemonSet kube-system/kube-proxy has an affinity or runs on only some nodes")
	}
	var config map[string]any
	if err := yaml.Unmarshal([]byte(t.cluster.ProxyConfig), &config); err != nil || config == nil {
		t.block(nil, "regenerate the ConfigMap with \"kubeadm init phase addon kube-proxy\"", "ConfigMap kube-system/kube-proxy has no valid config.conf")
	}
	gates, _ := config["featureGates"].(map[string]any)
	delete(config, "featureGates")
	settings := flags(flatten(config))
	for _, name := range slices.Sorted(maps.Keys(gates)) {
		settings["featureGates"] = strings.TrimPrefix(settings["featureGates"]+","+name+"="+scalar(gates[name]), ",")
	}
	n.KubeProxy = cmp.Or(settings.take("mode"), "iptables")
	maps.DeleteFunc(settings, func(field, value string) bool {
		explicitZero := slices.Contains([]string{"conntrack.maxPerCore", "iptables.localhostNodePorts", "oomScoreAdj"}, field)
		return value == "" || !explicitZero && slices.Contains([]string{"0", "0s", "false"}, value)
	})
	settings.omit(map[string][]string{
		"apiVersion": {"kubeproxy.config.k8s.io/v1alpha1"}, "kind": {"KubeProxyConfiguration"}, "bindAddress": {"0.0.0.0", "::"},
		"clientConnection.kubeconfig": {"/var/lib/kube-proxy/kubeconfig.conf"}, "clusterCIDR": {n.PodCIDR}, "healthzBindAddress": {"0.0.0.0:10256"},
	})
	args := parseFlags(slices.Concat(d.Spec.Template.Spec.Containers[0].Command, d.Spec.Template.Spec.Containers[0].Args))
	maps.DeleteFunc(args, func(name, _ string) bool { return name != "v" }) // Beside a configuration file, the others have no effect.
	for _, field := range slices.Sorted(maps.Keys(settings)) {
		if arg, ok := spec.KubeProxyArg(field, n.KubeProxy); ok {
			args[arg] = settings[field]
		} else {
			t.warn(nil, "", "the kube-proxy setting %s: %s is not carried over", field, settings[field])
		}
	}
	t.out.Kubernetes.KubeProxyArgs = args
}
