package network

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/provision/spec"
)

// Foreign describes a CNI that runs as a DaemonSet.
type Foreign struct {
	Name       string   // of its DaemonSet
	Namespaces []string // where its official installers put the DaemonSet
	Installer  string   // the kind from which its operator creates the DaemonSet, with its API group; may be empty
	Kernel     string   // minimum version
	Backport   string   // part of the release of an older kernel that the vendor supports too; may be empty
	Ports      []int    // TCP ports that it listens on
	Shared     []string // keys of its ConfigMap on which all nodes must agree
	// CopiesToken is set if the agent gives the CNI plugin a service account token that it may keep for many hours.
	CopiesToken bool
	// SandboxAnnotation is set if the CNI stores the addresses of pods in the API. It names the sandbox that got a pod's address.
	SandboxAnnotation string

	VXLANPort int
	Tunnels   []string // VXLAN devices
	PeerPorts []int    // TCP ports that other nodes connect to
	Movable   []int    // those of them that belong to a Deployment, which runs on only some nodes
	Unmanaged []string // devices that NetworkManager must ignore; may have wildcards
	Leftovers Leftovers
}

// Known returns the CNIs that clusterctl has presets for.
func Known() []Foreign {
	const bin, conf = components.CNIBinDir + "/", components.CNIConfDir + "/"
	return []Foreign{{
		Name: "cilium", Namespaces: []string{"kube-system"}, Kernel: "5.10", Backport: ".el8_10",
		Ports:     []int{4240, 4244, 9234, 9878, 9879, 9963, 9964},
		Shared:    []string{"routing-mode", "tunnel-protocol", "tunnel-port", "underlay-protocol", "enable-ipsec", "enable-wireguard"},
		VXLANPort: 8472, Tunnels: []string{"cilium_vxlan"}, PeerPorts: []int{4240, 4244},
		Unmanaged: []string{"cilium_*", "lxc*"},
		Leftovers: Leftovers{
			Devices: []string{"cilium_host", "cilium_net", "cilium_vxlan", "cilium_geneve", "cilium_wg0", "lxc_health"},
			Chains:  []string{"CILIUM_"},
			Mounts:  []string{"/run/cilium/cgroupv2"},
			Paths: []string{conf + "05-cilium.conflist", bin + "cilium-cni", "/run/cilium", "/sys/fs/bpf/cilium",
				"/sys/fs/bpf/tc/globals/cilium_*", "/etc/sysctl.d/99-zzz-override_cilium.conf", "/var/lib/cni/results/cilium-*"},
		},
	}, {
		Name: "calico-node", Namespaces: []string{"calico-system", "kube-system"}, Kernel: "5.10",
		Installer: "Installation.operator.tigera.io",
		Ports:     []int{5473, 9099},
		Shared:    []string{"calico_backend"},
		VXLANPort: 4789, Tunnels: []string{"vxlan.calico", "vxlan-v6.calico"}, PeerPorts: []int{5473}, Movable: []int{5473},
		CopiesToken: true, SandboxAnnotation: "cni.projectcalico.org/containerID",
		Unmanaged: []string{"cali*", "tunl*", "vxlan.calico", "vxlan-v6.calico", "wireguard.cali", "wg-v6.cali"},
		Leftovers: Leftovers{
			Devices:        []string{"vxlan.calico", "vxlan-v6.calico", "wireguard.cali", "wg-v6.cali"},
			Tables:         []string{"ip calico", "ip6 calico"},
			Chains:         []string{"cali-", "cali:"}, // "cali:" begins the comment of its rules in the built-in chains
			Mounts:         []string{"/run/calico/cgroup"},
			RouteProtocols: []string{"80", "12"}, // Felix and BIRD
			Paths: []string{conf + "10-calico.conflist", conf + "calico-kubeconfig", bin + "calico", bin + "calico-ipam",
				"/run/calico", "/var/lib/calico", "/var/log/calico", "/var/lib/cni/results/k8s-pod-network-*"},
		},
	}}
}

// ForeignOf returns the known CNI of a spec, or the zero value.
func ForeignOf(n spec.Network) Foreign { return ForeignNamed(n.Agent()) }

// ForeignNamed returns the known CNI with a DaemonSet, given as namespace/name, or the zero value.
func ForeignNamed(agent string) Foreign {
	_, name, _ := strings.Cut(agent, "/")
	known := Known()
	if i := slices.IndexFunc(known, func(f Foreign) bool { return f.Name == name }); i >= 0 {
		return known[i]
	}
	return Foreign{}
}

// overDaemonSet returns the network of a spec whose CNI is not flannel.
func overDaemonSet(n spec.Network) Network {
	var out Network
	if n.IsPreset() {
		port := vxlanPort(n)
		out = Network{Name: n.CNI, Modules: []string{"vxlan"}, Carrier: "VXLAN", HostPorts: []spec.Ports{{Protocol: "udp", First: port, Last: port}}}
		for _, port := range ForeignOf(n).PeerPorts {
			out.HostPorts = append(out.HostPorts, spec.Ports{Protocol: "tcp", First: port, Last: port})
		}
	}
	for _, text := range n.Ports {
		if p, err := spec.ParsePorts(text); err == nil && !slices.Contains(out.HostPorts, p) {
			out.HostPorts = append(out.HostPorts, p)
		}
	}
	return out
}

func vxlanPort(n spec.Network) int { return cmp.Or(n.VXLANPort, ForeignOf(n).VXLANPort) }

// LeftBy returns Left plus the leftovers of the CNI with this DaemonSet.
func LeftBy(agent string) Leftovers {
	out, own := Left(), ForeignNamed(agent).Leftovers
	out.Devices, out.Tables = append(out.Devices, own.Devices...), append(out.Tables, own.Tables...)
	out.Chains, out.Paths = append(out.Chains, own.Chains...), append(out.Paths, own.Paths...)
	out.Mounts, out.RouteProtocols = own.Mounts, own.RouteProtocols
	return out
}
