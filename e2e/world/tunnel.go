package world

import (
	"net/netip"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/e2e/history"
)

const tunnelRules = "/etc/clusterctl-tunnel.nft"

var ipv4Address = regexp.MustCompile(`\d+\.\d+\.\d+\.\d+`)

// splitPodNetwork returns a violation if the tunnel filter of a Ready node drops the packets of another Ready node.
// Only a fixed list of hosts can do that, because a Ready node reaches the API, from which it learns its other peers.
func (w *World) splitPodNetwork() []history.Violation {
	if len(w.machines) > mostJudged {
		return nil
	}
	for _, m := range w.machines {
		listed := m.listedTunnelPeers()
		_, db := m.client(kubelet)
		ready := func(m *machine) bool { return nodeReady(get[*corev1.Node](db, "nodes", "", m.name)) }
		if len(listed) == 0 || db == nil || !ready(m) {
			continue
		}
		for _, peer := range w.machines {
			if peer != m && ready(peer) && !slices.Contains(listed, peer) {
				return []history.Violation{{Text: "all Ready nodes exchange pod traffic: " + m.name + " drops that of " + peer.name}}
			}
		}
	}
	return nil
}

// listedTunnelPeers returns the machines that the rules of the tunnel filter name.
func (m *machine) listedTunnelPeers() (out []*machine) {
	for _, text := range ipv4Address.FindAllString(m.read(tunnelRules), -1) {
		if peer := m.byAddress[netip.MustParseAddr(text)]; peer != nil && peer.address.String() == text { // byAddress also has the pod ranges.
			out = append(out, peer)
		}
	}
	return out
}
