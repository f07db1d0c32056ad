package check

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"clusterctl/components/flannel"
	"clusterctl/components/release"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// setsMTU reports whether pods need another MTU than flannel's default.
func setsMTU(in Input) bool {
	n := in.Cluster.Spec.Spec.Network
	return n.CNI == "flannel" && (n.MTU > 0 || n.HasIPv6())
}

// clusterInterface returns the interface that has a host's cluster address, if the host was observed.
func clusterInterface(in Input, h inventory.Host) (observe.Net, bool) {
	for _, n := range in.Observed.Reports[h.Name].Nets {
		if n.Prefix.Addr() == h.Address {
			return n, true
		}
	}
	return observe.Net{}, false
}

// minIPv6MTU is the smallest MTU of a link that carries IPv6 (RFC 8200, section 5).
const minIPv6MTU = 1280

// podMTU checks that the encapsulated packets of pods fit each node's interface.
func podMTU(_ context.Context, in Input) ([]finding.Finding, error) {
	network := in.Cluster.Spec.Spec.Network
	overhead := flannel.OverheadOf(network)
	var out []finding.Finding
	for _, h := range in.Cluster.Inventory.Nodes() {
		device, _ := clusterInterface(in, h)
		most := device.MTU - overhead
		cause := fmt.Sprintf("interface %s has MTU %d, and VXLAN needs %d bytes of each packet", device.Interface, device.MTU, overhead)
		switch {
		case device.MTU == 0:
		case network.MTU > most:
			out = append(out, finding.Refusal(h.Name, fmt.Sprintf("spec.network.mtu must be at most %d, but is %d; %s", most, network.MTU, cause), nil))
		case network.MTU > 0:
		case !in.Cluster.Format.Lacks(release.IPv6MTU):
			if most < minIPv6MTU {
				out = append(out, finding.Refusal(h.Name, fmt.Sprintf("pods would get MTU %d, but IPv6 needs at least %d; %s", most, minIPv6MTU, cause), nil))
			}
		default:
			out = append(out, finding.Finding{Check: "pod-network", Severity: finding.SeverityWarning, Host: h.Name,
				Message: fmt.Sprintf("pods have MTU %d, so their largest packets do not fit the tunnel; %s", device.MTU-flannel.Overhead, cause),
				Remedy:  remedy.Do("set spec.network.mtu: %d, run up, and then reboot the nodes", most)})
		}
	}
	return out, nil
}

func unequalMTUs(_ context.Context, in Input) []finding.Finding {
	return JudgeMTUs(in.Cluster, func(h inventory.Host) int {
		device, _ := clusterInterface(in, h)
		return device.MTU
	})
}

// JudgeMTUs reports the nodes that cannot receive the largest packets of other nodes' pods. That happens if flannel takes
// the MTU of each node's pods from that node's interface. mtuOf returns 0 for a host that was not observed.
func JudgeMTUs(c *cluster.Model, mtuOf func(inventory.Host) int) []finding.Finding {
	network := c.Spec.Spec.Network
	if network.CNI != "flannel" || network.MTU > 0 {
		return nil
	}
	nodes := map[int][]string{}
	for _, h := range c.Inventory.Nodes() {
		if mtu := mtuOf(h); mtu > 0 {
			nodes[mtu] = append(nodes[mtu], h.Name)
		}
	}
	sizes := slices.Sorted(maps.Keys(nodes))
	if len(sizes) < 2 {
		return nil
	}
	least, most := sizes[0], sizes[len(sizes)-1]
	return []finding.Finding{{Check: "equal-mtu", Severity: finding.SeverityWarning, Scope: finding.Scope{Layer: finding.Network},
		Message: fmt.Sprintf("the MTU is %d on %s, but %d on %s, so large packets between their pods are lost", least, prose.Few(nodes[least]), most, prose.Few(nodes[most])),
		Remedy:  remedy.Do("give all hosts the same MTU, or set spec.network.mtu: %d and run up", least-flannel.OverheadOf(network)).Then("then reboot the nodes")}}
}
