package check

import (
	"context"
	"strconv"
	"strings"

	"clusterctl/components/network"
	"clusterctl/components/policies"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// openTunnels warns if the tunnel filter blocks only pods, because it does not know the addresses of the nodes.
func openTunnels(_ context.Context, in Input) []finding.Finding {
	c := in.Cluster
	settings := c.Spec.Spec.Network
	if !network.FiltersTunnel(settings, c.Format) {
		return nil
	}
	f := finding.Finding{Check: "tunnel-filter", Severity: finding.SeverityWarning}
	if !c.Network().Brought() {
		var ports []string
		for _, port := range network.TunnelPorts(settings) {
			ports = append(ports, strconv.Itoa(port))
		}
		f.Message = "the tunnel filter blocks only pods, because the source addresses of this CNI's tunnel packets are unknown"
		f.Remedy = remedy.Do("make sure that a firewall admits only the nodes to UDP port %s", strings.Join(ports, ", "))
		return []finding.Finding{f}
	}
	var open []string
	for _, h := range c.Inventory.Nodes() {
		if in.Observed.Vitals[h.Name].TunnelLeaseExpired {
			open = append(open, h.Name)
		}
	}
	if len(open) == 0 {
		return nil
	}
	f.Message = "the tunnel filter of " + prose.Few(open) + " blocks only pods, because it does not learn the addresses of the nodes"
	f.Remedy = remedy.Do("if an earlier release built the bundle, rebuild it and run \"up\"").
		Then("otherwise, read the unit's log").Run("clusterctl", "ssh", c.Spec.Path, open[0], "--root", "--", "journalctl", "--unit", policies.Component{}.Name())
	return []finding.Finding{f}
}
