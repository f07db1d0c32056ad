package status

import (
	"context"
	"net/netip"
	"slices"

	"clusterctl/components"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// mtuOf returns the MTU of the interface with a host's cluster address, or 0 if it is unknown.
func (s *Status) mtuOf(h inventory.Host) int {
	if i := slices.IndexFunc(s.Hosts, func(seen Host) bool { return seen.Name == h.Name }); i >= 0 {
		return s.Hosts[i].vitals.MTU(h.Address)
	}
	return 0
}

// compareMTUs reports nodes with different MTUs, unless the spec ignores that check.
func (s *Status) compareMTUs(c *cluster.Model, note func(finding.Finding)) {
	for _, f := range check.JudgeMTUs(c, s.mtuOf) {
		if f.Code = f.Check; !c.Spec.Skips(f.Check, f.Host) {
			note(f)
		}
	}
}

// probePathMTUs sends a large packet from each node to the kubelet of the next one.
func (s *Status) probePathMTUs(ctx context.Context, e *engine.Env, parallel int, note func(finding.Finding)) {
	nodes, mtus := e.Cluster.InScope(e.Cluster.Nodes()), map[string]int{}
	for _, h := range nodes {
		mtus[h.Name] = s.mtuOf(h)
	}
	_ = fanout.Each(ctx, parallel, nodes, func(i int, h inventory.Host) error { // Other checks report a node that does not respond.
		handle, err := e.Hosts.Get(h.Name)
		peer := nodes[(i+1)%len(nodes)]
		mtu := min(mtus[h.Name], mtus[peer.Name])
		if err != nil || mtu == 0 || len(nodes) == 1 || !dataplane.LosesLargePackets(ctx, handle, netip.AddrPortFrom(peer.Address, components.KubeletPort), mtu) {
			return nil
		}
		f := onHost(faultf(h.Name, "packets of %d bytes to %s are lost, but small ones arrive, so the network between them has a lower MTU than the hosts", mtu, peer.Name))
		f.Code, f.Scope = "path-mtu", finding.Scope{Layer: finding.Network, Peer: peer.Name, Class: "path-mtu"}
		note(f.With(&remedy.Repair{Action: remedy.Do("raise the MTU of the switch ports, routers and tunnels between the hosts, or lower the MTU of all hosts")}))
		return nil
	})
}
