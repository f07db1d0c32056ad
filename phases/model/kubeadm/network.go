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
	"clusterctl/provision/remedy"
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
		t.guessPodCIDR()
	}
	t.checkHostsInServiceRange()
	t.out.Addons = spec.Addons{Metrics: "none", DNS: spec.DNS{Server: "none"}}
	t.kubeProxy()
}

// nodeRanges returns the pod CIDRs of all Nodes.
func (c *Cluster) nodeRanges() (out []netip.Prefix) {
	for _, m := range c.Machines {
		out = append(out, spec.ParseCIDRs(cmp.Or(strings.Join(m.Node.Spec.PodCIDRs, ","), m.Node.Spec.PodCIDR))...)
	}
	return out
}

func (t *translation) guessPodCIDR() {
	var do = remedy.Do("set spec.network.podCIDR to the address pool of your CNI")
	n, ips := &t.out.Network, slices.Clone(t.cluster.PodIPs)
	for _, r := range t.cluster.nodeRanges() {
		ips = append(ips, r.Addr().String())
	}
	n.PodCIDR, t.guessedPodCIDR = podRanges(ips, n.ServiceCIDR), true
	if n.PodCIDR == "" {
		t.warn(nil, do, "the cluster has no podSubnet and no pod addresses, so spec.network.podCIDR has its default")
		return
	}
	t.warn(nil, do, "the cluster has no podSubnet, so spec.network.podCIDR is a guess from the addresses of its pods")
}

// checkNodeRanges requires a spec that covers the pod CIDR of each Node, because the controller manager exits otherwise.
func (t *translation) checkNodeRanges(n spec.Network) {
	for _, r := range t.cluster.nodeRanges() {
		if !slices.ContainsFunc(n.PodCIDRs(), func(pods netip.Prefix) bool { return pods.Contains(r.Addr()) && pods.Bits() <= r.Bits() }) {
			t.block(nil, remedy.Do("set spec.network.podCIDR to a range that covers all Nodes"), "a Node has the pod CIDR %s, which is outside spec.network.podCIDR %s", r, n.PodCIDR)
		}
	}
}

// checkHostsInServiceRange warns about hosts whose address a Service could get. The range of a running cluster cannot change.
func (t *translation) checkHostsInServiceRange() {
	for _, m := range t.cluster.Machines {
		address, _ := netip.ParseAddr(m.address())
		if slices.ContainsFunc(t.out.Network.ServiceCIDRs(), func(r netip.Prefix) bool { return r.Contains(address) }) {
			t.warn(m, remedy.Do("if a Service gets the address of a host, recreate the Service"), "the host's address is inside the Service range %s", t.out.Network.ServiceCIDR)
		}
	}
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
		t.warn(nil, remedy.Do("set spec.network.daemonSet, so that rollouts wait for the CNI on each node"), "cannot tell which DaemonSet is the CNI")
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

// proxyDaemonSet returns kubeadm's kube-proxy, or nil if it runs on no node. Some CNIs disable it with a node selector.
func (c *Cluster) proxyDaemonSet() *appsv1.DaemonSet {
	for i, d := range c.DaemonSets {
		if d.Namespace == metav1.NamespaceSystem && d.Name == spec.KubeProxy && d.Status.DesiredNumberScheduled > 0 {
			return &c.DaemonSets[i]
		}
	}
	return nil
}

func (t *translation) kubeProxy() {
	n := &t.out.Network
	if t.cluster.APIError != nil {
		return
	}
	d := t.cluster.proxyDaemonSet()
	if d == nil {
		n.KubeProxy = "none"
		return
	}
	if d.Spec.Template.Spec.Affinity != nil || int(d.Status.DesiredNumberScheduled) != len(t.cluster.Machines) {
		t.block(nil, remedy.Do("let the DaemonSet select every node, without an affinity"), "DaemonSet kube-system/kube-proxy has an affinity or runs on only some nodes")
	}
	var config map[string]any
	if err := yaml.Unmarshal([]byte(t.cluster.ProxyConfig), &config); err != nil || config == nil {
		t.block(nil, remedy.Do("regenerate the ConfigMap with \"kubeadm init phase addon kube-proxy\""), "ConfigMap kube-system/kube-proxy has no valid config.conf")
	}
	gates, _ := config["featureGates"].(map[string]any)
	delete(config, "featureGates")
	settings := flags(flatten(config))
	for _, name := range slices.Sorted(maps.Keys(gates)) {
		settings["featureGates"] = strings.TrimPrefix(settings["featureGates"]+","+name+"="+scalar(gates[name]), ",")
	}
	n.KubeProxy = cmp.Or(settings.take("mode"), "iptables")
	settings = proxySettings(settings)
	args := parseFlags(slices.Concat(d.Spec.Template.Spec.Containers[0].Command, d.Spec.Template.Spec.Containers[0].Args))
	maps.DeleteFunc(args, func(name, _ string) bool { return name != "v" }) // Beside a configuration file, the others have no effect.
	for _, field := range slices.Sorted(maps.Keys(settings)) {
		if arg, ok := spec.KubeProxyArg(field, n.KubeProxy); ok {
			args[arg] = settings[field]
		}
	}
	t.out.Kubernetes.KubeProxyArgs = args
}
