package network

import (
	"net/netip"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/provision/spec"
)

// TunnelTable is the nftables table that filters the tunnel ports.
const TunnelTable = "inet clusterctl-tunnel"

// TunnelPorts returns the UDP ports that the tunnel filter protects.
// Calico has none here, because Felix drops the tunnel packets of unknown hosts.
func TunnelPorts(n spec.Network) (out []int) {
	peers := n.TunnelPeerRanges()
	admitsAll := slices.Contains(peers, netip.MustParsePrefix("0.0.0.0/0")) && slices.Contains(peers, netip.MustParsePrefix("::/0"))
	_, agent, _ := strings.Cut(n.Agent(), "/")
	if admitsAll || agent == "calico-node" {
		return nil
	}
	if n.CNI == "none" && (agent == "cilium" || agent == "canal" || strings.HasPrefix(agent, "kube-flannel")) {
		out = append(out, components.VXLANPort)
	}
	for _, p := range Of(n).HostPorts {
		out = append(out, tunnelPortsIn(p)...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

var (
	// encapsulationPorts are the usual ports of VXLAN and Geneve.
	encapsulationPorts = []int{4789, 6081, components.VXLANPort}
	// authenticatedPorts are the usual ports of IPsec and WireGuard, which reject unknown senders themselves.
	authenticatedPorts = []int{4500, 51820, 51821, 51871}
)

// firstUserPort is the lowest port that IANA does not reserve for system services.
const firstUserPort = 1024

// tunnelPortsIn returns the ports of an entry that may carry an unauthenticated tunnel. Pods cannot send to these ports
// anywhere outside the pod network, so it omits those that workloads are likely to need.
func tunnelPortsIn(p spec.Ports) []int {
	switch {
	case p.Protocol != "udp":
		return nil
	case p.First != p.Last:
		return slices.DeleteFunc(slices.Clone(encapsulationPorts), func(port int) bool { return port < p.First || port > p.Last })
	case p.First < firstUserPort || slices.Contains(authenticatedPorts, p.First):
		return nil
	}
	return []int{p.First}
}

// FiltersTunnel reports whether the nodes of a cluster have TunnelTable.
func FiltersTunnel(n spec.Network, f release.Format) bool {
	return !f.Lacks(release.TunnelFilter) && len(TunnelPorts(n)) > 0
}
