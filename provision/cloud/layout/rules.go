package layout

import (
	"slices"

	"clusterctl/components/network"
	"clusterctl/provision/spec"
)

// Peer is one end of a connection.
type Peer string

// The peers. Those with a field's name are the address ranges that the field lists.
const (
	ControlPlanes Peer = "control planes"
	EtcdHosts     Peer = "hosts for etcd"
	Workers       Peer = "workers"
	Bastion       Peer = "bastion"
	Balancer      Peer = "API load balancer"
	SSHFrom       Peer = "access.sshFrom"
	APIFrom       Peer = "access.apiFrom"
	NodePortsFrom Peer = "access.nodePortsFrom"
)

// Rule lets connections through that nothing else lets through.
type Rule struct {
	From, To    Peer
	Protocol    string // tcp or udp
	First, Last int    // ports
	Why         string
}

// Rules is every connection between hosts, and from outside to them, that a cluster needs:
// docs/reference/ports.md shows the table. What hosts open to the outside is not restricted. Those of hosts for etcd are there
// without such hosts, too: while etcd moves, there or back, members run on both kinds.
func Rules(s *spec.Cluster, access spec.CloudAccess, balanced bool) []Rule {
	tcp := func(from, to Peer, port int, why string) Rule { return Rule{from, to, "tcp", port, port, why} }
	out := []Rule{
		tcp(ControlPlanes, ControlPlanes, 2379, "API servers to etcd"),
		tcp(ControlPlanes, EtcdHosts, 2379, "API servers to etcd"),
		tcp(ControlPlanes, ControlPlanes, 2380, "etcd members to each other"),
		tcp(ControlPlanes, EtcdHosts, 2380, "etcd members to each other"),
		tcp(EtcdHosts, ControlPlanes, 2380, "etcd members to each other"),
		tcp(EtcdHosts, EtcdHosts, 2380, "etcd members to each other"),
		tcp(ControlPlanes, ControlPlanes, 6443, "node-local load balancer to API servers"),
		tcp(Workers, ControlPlanes, 6443, "node-local load balancer to API servers"),
		tcp(ControlPlanes, ControlPlanes, 10250, "API servers to kubelets"),
		tcp(ControlPlanes, Workers, 10250, "API servers to kubelets"),
	}
	if balanced {
		out = append(out,
			tcp(Balancer, ControlPlanes, 6443, "connections from outside, and health checks"),
			tcp(APIFrom, Balancer, 6443, "people and programs outside the cluster"))
	}
	out = append(out, podNetwork(s, access, out)...)
	login := SSHFrom
	if access.SSH == "bastion" {
		login = Bastion
		out = append(out, tcp(SSHFrom, Bastion, 22, "clusterctl, on its way to the hosts"))
	}
	for _, to := range []Peer{ControlPlanes, EtcdHosts, Workers} {
		out = append(out, tcp(login, to, 22, "clusterctl"))
	}
	if len(access.NodePortsFrom) > 0 {
		for _, to := range []Peer{ControlPlanes, Workers} {
			out = append(out, Rule{NodePortsFrom, to, "tcp", 30000, 32767, "node ports, where the spec opens them"})
		}
	}
	return out
}

// podNetwork lets hosts carry the packets of pods to each other: at the ports of the cluster's network, or at those that
// the spec names for one that people bring. What have lets through already is omitted.
func podNetwork(s *spec.Cluster, access spec.CloudAccess, have []Rule) []Rule {
	pods := network.Of(s.Spec.Network)
	ports, why := pods.HostPorts, "pods on different hosts ("+pods.Carrier+")"
	if !pods.Brought() {
		why = "pod network, where the spec opens its ports"
		for _, text := range access.PodNetworkPorts {
			if p, err := spec.ParsePorts(text); err == nil { // else the spec was refused
				ports = append(ports, p)
			}
		}
	}
	var out []Rule
	for _, p := range ports {
		for _, from := range []Peer{ControlPlanes, Workers} {
			for _, to := range []Peer{ControlPlanes, Workers} {
				rule := Rule{from, to, p.Protocol, p.First, p.Last, why}
				same := func(r Rule) bool { r.Why = why; return r == rule }
				if !slices.ContainsFunc(have, same) && !slices.Contains(out, rule) {
					out = append(out, rule)
				}
			}
		}
	}
	return out
}
