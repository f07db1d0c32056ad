// Package network is the pod networks that a cluster may have, as values: whatever differs between them is asked of
// one. A further network is one more value in this file, and its name in the spec.
package network

import (
	"slices"

	"clusterctl/components"
	"clusterctl/components/flannel"
	"clusterctl/components/kubernetes"
	"clusterctl/components/optional"
	"clusterctl/components/policies"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Network is how pods of all hosts reach each other. A custom CNI has no name.
type Network struct {
	Name      string
	Programs  []Program    // on every host; the first connects pods
	Plugins   []string     // CNI plugins beside those that every network needs
	Modules   []string     // kernel modules
	HostPorts []spec.Ports // where hosts reach each other
	Carrier   string       // how they carry pods' packets there
	// ConfigPath is the CNI configuration, which is put in place when the network works.
	ConfigPath string
	Enforces   bool // NetworkPolicies block what they do not allow
	Leftovers  Leftovers
}

// Program is a unit on every host, with what it needs.
type Program struct {
	components.Component
	// HealthPort is where it answers /readyz on its own host, with 200 once pods can be connected as they shall.
	HealthPort  int
	Certificate func(inventory.Host) pki.Request
	Objects     func() ([]resource.Resource, error) // what it needs of the API before it starts
}

// Leftovers are what a network leaves on a host beside files and units of the cluster, for a removal to find.
type Leftovers struct {
	Devices []string // network devices
	Tables  []string // of nftables, with their family
	Chains  []string // what names of iptables chains begin with
	Paths   []string // files, and directories with all that is in them; may have wildcards
	Mounts  []string // mount points below Paths
	// RouteProtocols are the protocol numbers of the network's routes within the pod ranges.
	RouteProtocols []string
}

// Of returns the network of a spec.
func Of(n spec.Network) Network {
	for _, known := range all(n.EnforcesPolicies()) {
		if known.Name == n.CNI {
			if n.VXLANPort != 0 {
				known.HostPorts = []spec.Ports{{Protocol: "udp", First: n.VXLANPort, Last: n.VXLANPort}}
			}
			return known
		}
	}
	return overDaemonSet(n)
}

// NodePeerPorts returns the ports on which nodes reach each other for the pod network, MetalLB and the metrics of kube-proxy.
func NodePeerPorts(n spec.Network, a spec.Addons) []spec.Ports {
	out := Of(n).HostPorts
	if n.ExposeKubeProxyMetrics {
		out = append(out, spec.Ports{Protocol: "tcp", First: components.KubeProxyMetricsPort, Last: components.KubeProxyMetricsPort})
	}
	if a.LoadBalancer != nil {
		for _, protocol := range []string{"tcp", "udp"} {
			out = append(out, spec.Ports{Protocol: protocol, First: components.MetalLBGossipPort, Last: components.MetalLBGossipPort})
		}
	}
	return out
}

func all(enforce bool) []Network { return []Network{overFlannel(enforce)} }

func overFlannel(enforce bool) Network {
	return Network{
		Name: "flannel",
		Programs: []Program{
			{flannel.Component{}, components.FlannelHealthPort, flannel.Certificate, flannel.Objects},
			{policies.Component{}, components.PoliciesHealthPort, policies.Certificate, policies.Objects},
		},
		Plugins:    []string{"flannel"},
		Modules:    []string{"vxlan"},
		HostPorts:  []spec.Ports{{Protocol: "udp", First: components.VXLANPort, Last: components.VXLANPort}},
		Carrier:    "VXLAN",
		ConfigPath: flannel.ConflistPath,
		Enforces:   enforce,
		Leftovers: Leftovers{
			Devices: []string{"flannel.1", "flannel-v6.1"},
			Tables:  []string{flannel.Table, flannel.Table6, policies.Table},
			Chains:  []string{"FLANNEL-"},
			Paths:   []string{flannel.ConflistPath, "/run/flannel", "/var/lib/cni/flannel", "/var/lib/cni/networks/cbr0", "/var/lib/cni/results/cbr0-*", policies.PeersDir},
		},
	}
}

// Brought reports whether the network runs as systemd units of the cluster. Any other runs as pods.
func (n Network) Brought() bool { return len(n.Programs) > 0 }

// Overruled reports whether the container runtime takes the file at path instead of the network's own configuration:
// containerd reads the first by name of .conf, .conflist and .json (containerd/go-cni, loadFromConfDir).
func (n Network) Overruled(path string) bool { return n.Brought() && path < n.ConfigPath }

// Conflist returns the configuration of the bundled network as a file of a host.
func (n Network) Conflist(host string) (resource.File, error) {
	var first []string
	if n.Enforces {
		first = []string{policies.GatePlugin}
	}
	file, err := components.JSON(host, n.ConfigPath, flannel.Conflist(first...))
	file.Mode = 0o600 // only the runtime reads it
	return file, err
}

// Certificates are all that a cluster has: those that every cluster needs, and those of its pod network and service
// proxy.
func Certificates(s *spec.Cluster, inv inventory.Inventory) []pki.Request {
	var more []pki.Request
	for _, p := range Of(s.Spec.Network).Programs {
		for _, h := range inv.Nodes() {
			more = append(more, p.Certificate(h))
		}
	}
	for _, h := range inv.Nodes() {
		if components.ServicesOf(s.Spec.Network).Proxied {
			more = append(more, pki.ProxyClient(h))
		}
	}
	for _, h := range inv.MayHoldEtcd() {
		enabled, _ := optional.On(s, inv, h)
		more = append(more, optional.Certificates(enabled, h)...)
	}
	return pki.Table(s, inv, more)
}

// Dropped returns the units by which other specs connect pods and serve services, and this one does not, with their files of
// CNI configuration.
func Dropped(s spec.Spec) (units, configs []string) {
	n := s.Network
	for _, other := range all(false) {
		if other.Name == n.CNI {
			continue
		}
		configs = append(configs, other.ConfigPath)
		for _, p := range other.Programs {
			if p.Component != (policies.Component{}) || !NeedsMetadataGuard(s) {
				units = append(units, p.Name())
			}
		}
	}
	if !components.ServicesOf(n).Proxied {
		units = append(units, kubernetes.Proxy{}.Name())
	}
	return units, configs
}

// DroppedCertificates returns the client certificates of the units that Dropped names.
func DroppedCertificates(n spec.Network) (names []string) {
	if !Of(n).Brought() {
		names = []string{pki.Flannel, pki.Policies}
	}
	if !components.ServicesOf(n).Proxied {
		names = append(names, pki.KubeProxy)
	}
	return names
}

// DroppedFiles returns the unit files and credentials of the units that Dropped names.
func DroppedFiles(s spec.Spec) (paths []string) {
	units, _ := Dropped(s)
	for _, unit := range units {
		paths = append(paths, components.UnitDir+"/"+unit+".service")
	}
	if !Of(s.Network).Brought() {
		paths = append(paths, components.ViewUnitPaths(policies.Component{}.Name())...)
	}
	kubeconfigs := map[string]string{pki.Flannel: "flannel.conf", pki.Policies: "policies.conf", pki.KubeProxy: "kube-proxy.conf"}
	for _, name := range DroppedCertificates(s.Network) {
		paths = append(paths, components.KubernetesDir+"/"+kubeconfigs[name], components.Certificates[name].Path)
	}
	return paths
}

// Left is what any network and any mode of the service proxy may have left on a host, whatever the spec says now.
func Left() Leftovers {
	out := Leftovers{ // of the CNI plugins and of kube-proxy
		Devices: []string{"cni0", "kube-ipvs0"},
		Tables:  []string{kubernetes.ProxyTable, kubernetes.ProxyTable6, TunnelTable},
		Chains:  []string{"CNI-", "KUBE-"},
		Paths:   []string{"/var/lib/cni/results/cni-loopback-*"}, // others have theirs beside it
	}
	for _, n := range all(false) {
		out.Devices = slices.Concat(out.Devices, n.Leftovers.Devices)
		out.Tables = slices.Concat(out.Tables, n.Leftovers.Tables)
		out.Chains = slices.Concat(out.Chains, n.Leftovers.Chains)
		out.Paths = slices.Concat(out.Paths, n.Leftovers.Paths)
	}
	return out
}
