package status

import (
	"maps"
	"net/netip"
	"slices"

	"clusterctl/components/linux"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// compareFirewalls reports the managed firewalls that lack a node, which happens if a run has skipped their own host.
func (s *Status) compareFirewalls(c *cluster.Model, note func(finding.Finding)) {
	nodes := slices.DeleteFunc(slices.Clone(s.Hosts), func(h Host) bool {
		return h.Role == string(inventory.Etcd) || h.vitals.Identity.UID == "" // A host without an identity has not joined yet.
	})
	for _, h := range nodes {
		for _, firewall := range slices.Sorted(maps.Keys(h.vitals.Admitted)) {
			blocked := hostsOutside(nodes, h.vitals.Admitted[firewall])
			if len(blocked) == 0 || !linux.ManagesFirewall(firewall, c.Spec.Spec.Host, c.Format) {
				continue
			}
			f := onHost(faultf(h.Name, "%s blocks pod traffic from %s, because its list of hosts is outdated", firewall, prose.Few(blocked)))
			f.Code, f.Scope = firewallCode, finding.Scope{Layer: finding.Network}
			note(f.With(remedy.Up(remedy.Do("update the firewall"), c.Spec.Path)))
		}
	}
}

// hostsOutside returns the hosts whose address is not in a list.
func hostsOutside(hosts []Host, admitted []netip.Addr) (names []string) {
	for _, h := range hosts {
		address, err := netip.ParseAddr(h.Address)
		if err == nil && !slices.Contains(admitted, address.WithZone("")) {
			names = append(names, h.Name)
		}
	}
	return names
}
