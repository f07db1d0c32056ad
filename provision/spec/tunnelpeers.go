package spec

import (
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/provision/remedy"
)

// TunnelPeerRanges returns the valid entries of TunnelPeers. An address becomes a range with one member.
func (n Network) TunnelPeerRanges() (out []netip.Prefix) {
	for _, text := range n.TunnelPeers {
		if p, ok := parsePeer(text); ok {
			out = append(out, p)
		}
	}
	return out
}

func parsePeer(text string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), a.Zone() == "" && !a.Is4In6()
	}
	p, err := netip.ParsePrefix(text)
	return p, err == nil && p == p.Masked() && !p.Addr().Is4In6()
}

func (v *validator) checkTunnelPeers() {
	n, path := v.c.Spec.Network, at("network", "tunnelPeers")
	if len(n.TunnelPeers) > 0 && n.CNI == "calico" {
		v.add(path, "does not apply to Calico, which filters its tunnels itself", remedy.Do("list the peers as external nodes in the FelixConfiguration"))
	}
	for i, text := range n.TunnelPeers {
		switch peer, ok := parsePeer(text); {
		case !ok:
			v.add(path.Index(i), fmt.Sprintf("must be an IP address or a CIDR without host bits, such as 192.0.2.0/24, got %q", text), nil)
		case peer.IsSingleIP() && peer.Addr().IsUnspecified():
			v.warn(path.Index(i), "admits no sender", remedy.Do("to admit any sender, list 0.0.0.0/0 and ::/0"))
		case peer.Bits() > 0 && slices.ContainsFunc(n.PodCIDRs(), peer.Overlaps):
			v.warn(path.Index(i), "overlaps spec.network.podCIDR, but the tunnel filter always blocks pods", remedy.Do("list only the senders outside the cluster"))
		}
	}
}
