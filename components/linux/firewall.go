package linux

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Firewall returns the configuration of the host's firewall, or nothing if the cluster does not manage it.
func Firewall(n components.Node) []resource.Resource { return slices.Concat(Firewalld(n), ufw(n)) }

// ManagesFirewall reports whether up configures a firewall, which is ufw or firewalld, on the hosts that run it.
func ManagesFirewall(name string, s spec.HostSettings, f release.Format) bool {
	return name == "ufw" && ManagesUFW(s, f) || name == "firewalld" && ManagesFirewalld(s, f)
}

// port is a port or a range, such as 30000-32767.
type port struct{ protocol, numbers string }

func tcpPort(number int) port { return port{"tcp", strconv.Itoa(number)} }

// RestrictsEtcd reports whether a host's firewall keeps workers and pods from etcd's ports.
func RestrictsEtcd(n components.Node) bool {
	clients := n.Spec.Spec.Host.EtcdClients
	return n.Host.Role != inventory.Worker && (clients == "controlPlane" || clients == "" && !n.Format.Lacks(release.EtcdPorts))
}

func etcdPorts() port {
	return port{"tcp", fmt.Sprint(components.EtcdClientPort, "-", components.EtcdPeerPort)}
}

// etcdClients lists the addresses that need their own rule for etcd's ports.
func etcdClients(n components.Node) []string {
	if !RestrictsEtcd(n) {
		return nil
	}
	return addresses(slices.DeleteFunc(slices.Concat(n.Inventory.Hosts, n.Leaving), func(h inventory.Host) bool { return h.Role == inventory.Worker }))
}

// addresses lists the addresses of hosts in both IP families.
func addresses(hosts []inventory.Host) []string {
	var out []string
	for _, h := range hosts {
		for _, address := range []netip.Addr{h.Address, h.Secondary} {
			if address.IsValid() {
				out = append(out, address.WithZone("").String())
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// nodeExporterPort is where the Prometheus node exporter serves the hosts' backup and certificate metrics.
const nodeExporterPort = 9100

// peerPorts lists the ports that only the cluster's hosts may reach. A control plane keeps etcd's ports open, because its
// member still runs while etcd moves to dedicated hosts.
func peerPorts(n components.Node) []port {
	out := []port{tcpPort(components.TransferPort)}
	if n.Spec.Spec.ControlPlane.ExposeMetrics {
		out = append(out, tcpPort(nodeExporterPort))
	}
	if n.Host.Role != inventory.Worker {
		if !RestrictsEtcd(n) {
			out = append(out, tcpPort(components.EtcdClientPort), tcpPort(components.EtcdPeerPort))
		}
		if n.Spec.Spec.ControlPlane.ExposeMetrics {
			out = append(out, tcpPort(components.EtcdMetricsPort), tcpPort(components.ControllerManagerPort), tcpPort(components.SchedulerPort))
		}
	}
	if n.Host.Role == inventory.Etcd {
		return out
	}
	out = append(out, tcpPort(components.KubeletPort))
	for _, p := range network.NodePeerPorts(n.Spec.Spec.Network, n.Spec.Spec.Addons) {
		protocol, numbers, _ := strings.Cut(p.String(), "/")
		out = append(out, port{protocol, numbers})
	}
	return out
}

// clientPorts lists the ports for clients outside the cluster. NodePort and hostPort traffic is forwarded after DNAT, so
// it needs no port. IPVS does not use DNAT.
func clientPorts(n components.Node) []port {
	var out []port
	if n.IsControlPlane() {
		out = append(out, tcpPort(components.APIServerPort))
	}
	if n.Spec.Spec.Network.KubeProxy == "ipvs" && n.Host.Role != inventory.Etcd {
		nodePorts := cmp.Or(n.Spec.Spec.Kubernetes.APIServerArgs["service-node-port-range"], "30000-32767")
		out = append(out, port{"tcp", nodePorts}, port{"udp", nodePorts})
	}
	return out
}
