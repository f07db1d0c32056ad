package layout

import (
	"net/netip"
	"slices"
	"strconv"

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
	Protocol    string // tcp, udp or icmp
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
	for _, pair := range [][2]Peer{{ControlPlanes, ControlPlanes}, {ControlPlanes, Workers}, {Workers, ControlPlanes}, {Workers, Workers}, {EtcdHosts, EtcdHosts}} {
		out = append(out, tcp(pair[0], pair[1], 10245, "artifact transfer between hosts (optional)"))
		if s.Spec.Network.ExposeKubeProxyMetrics && pair[0] != EtcdHosts {
			out = append(out, tcp(pair[0], pair[1], 10249, "kube-proxy metrics"))
		}
	}
	if s.Spec.ControlPlane.ExposeMetrics {
		for _, from := range []Peer{ControlPlanes, Workers} {
			out = append(out, tcp(from, ControlPlanes, 2381, "etcd metrics"), tcp(from, EtcdHosts, 2381, "etcd metrics"),
				tcp(from, ControlPlanes, 10257, "controller manager metrics"), tcp(from, ControlPlanes, 10259, "scheduler metrics"))
			for _, to := range []Peer{ControlPlanes, EtcdHosts, Workers} {
				out = append(out, tcp(from, to, 9100, "node exporter"))
			}
		}
	}
	if balanced {
		out = append(out,
			tcp(Balancer, ControlPlanes, 6443, "connections from outside, and health checks"),
			tcp(APIFrom, Balancer, 6443, "API clients outside the cluster"))
	}
	out = append(out, podNetwork(s, access, out)...)
	login := SSHFrom
	if access.SSH == "bastion" {
		login = Bastion
		out = append(out, tcp(SSHFrom, Bastion, 22, "SSH from clusterctl to the bastion"))
	}
	for _, to := range []Peer{ControlPlanes, EtcdHosts, Workers} {
		out = append(out, tcp(login, to, 22, "clusterctl"))
	}
	if len(access.NodePortsFrom) > 0 {
		for _, to := range []Peer{ControlPlanes, Workers} {
			out = append(out, Rule{NodePortsFrom, to, "tcp", 30000, 32767, "NodePort Services"})
		}
	}
	return withCustomRules(out, access)
}

// Range returns the address range of a peer that an additional rule names, or nil for any other peer.
func (p Peer) Range() []string {
	if _, err := netip.ParsePrefix(string(p)); err != nil {
		return nil
	}
	return []string{string(p)}
}

// withCustomRules appends the spec's own rules. Duplicates are omitted, because clouds reject them.
func withCustomRules(rules []Rule, access spec.CloudAccess) []Rule {
	add := func(from Peer, targets []Peer, ports []string, why string) {
		for _, text := range ports {
			p, err := spec.ParseFirewallPorts(text)
			if err != nil {
				continue // validation rejects it
			}
			for _, to := range targets {
				rule := Rule{from, to, p.Protocol, p.First, p.Last, why}
				if !slices.ContainsFunc(rules, func(r Rule) bool { r.Why = why; return r == rule }) {
					rules = append(rules, rule)
				}
			}
		}
	}
	for _, from := range []Peer{ControlPlanes, Workers} {
		add(from, []Peer{ControlPlanes, EtcdHosts, Workers}, access.NodeToNodePorts, "access.nodeToNodePorts")
	}
	for _, rule := range access.AdditionalRules {
		var targets []Peer
		for _, role := range rule.To {
			targets = append(targets, map[string]Peer{"controlPlane": ControlPlanes, "etcd": EtcdHosts, "workers": Workers}[role])
		}
		if len(targets) == 0 {
			targets = []Peer{ControlPlanes, Workers}
		}
		for _, cidr := range rule.From {
			add(Peer(cidr), targets, rule.Ports, "access.additionalRules")
		}
	}
	return rules
}

// PortText formats the ports of a rule: 22, 30000-32767, or all.
func (r Rule) PortText() string {
	switch r.First {
	case -1:
		return "all"
	case r.Last:
		return strconv.Itoa(r.First)
	}
	return strconv.Itoa(r.First) + "-" + strconv.Itoa(r.Last)
}

// podNetwork lets hosts carry the packets of pods to each other: at the ports of the cluster's network, or at those that
// the spec names for one that people bring. What have lets through already is omitted.
func podNetwork(s *spec.Cluster, access spec.CloudAccess, have []Rule) []Rule {
	pods := network.Of(s.Spec.Network)
	ports, why := pods.HostPorts, "pods on different hosts ("+pods.Carrier+")"
	if pods.Name == "" {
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
