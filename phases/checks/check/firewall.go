package check

import (
	"context"
	"net/netip"
	"strings"

	"clusterctl/components/linux"
	"clusterctl/components/release"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

var chooseEtcdClients = remedy.Do("if no pod is a client of etcd, set spec.host.etcdClients: controlPlane").Then("to keep the rules, set it to cluster")

// wideEtcdRules names the hosts whose managed firewall still admits workers and pods to etcd.
func wideEtcdRules(_ context.Context, in Input) []finding.Finding {
	c := in.Cluster
	hosts := etcdFirewalls(c)
	if len(hosts) == 0 || c.Spec.Spec.Host.EtcdClients != "" || !c.Format.Lacks(release.EtcdPorts) {
		return nil
	}
	return []finding.Finding{{Check: "firewall", Severity: finding.SeverityWarning,
		Message: "the firewall of " + strings.Join(hosts, ", ") + " admits workers and pods to etcd's ports 2379 and 2380",
		Remedy:  chooseEtcdClients}}
}

// skippedFirewalls warns if a run adds hosts, but cannot add them to the firewall of a host that it skips. The firewall of an
// unreachable host is unknown.
func skippedFirewalls(_ context.Context, in Input) (out []finding.Finding) {
	c := in.Cluster
	added := addedNodes(c)
	if len(added) == 0 || !linux.ManagesUFW(c.Spec.Spec.Host, c.Format) && !linux.ManagesFirewalld(c.Spec.Spec.Host, c.Format) {
		return nil
	}
	for _, h := range c.Awake(c.Inventory.Nodes()) { // The autoscaler starts no outdated standby host.
		status := c.Hosts[h.Name]
		if _, installed := c.Before.Get(h.Name); !installed || status.InScope() {
			continue
		}
		message := "this run skips the host, so its firewall will block pod traffic from " + prose.Few(added)
		if status.Facts == nil {
			message = "this run skips the host; if it runs ufw or firewalld, it will block pod traffic from " + prose.Few(added)
		} else if len(linux.Firewall(c.Node(h))) == 0 {
			continue
		}
		out = append(out, finding.Finding{Host: h.Name, Check: "firewall", Severity: finding.SeverityWarning, Message: message,
			Remedy: remedy.Do("as soon as the host is available, update it").Run("clusterctl", "up", c.Spec.Path)})
	}
	return out
}

// addedNodes returns the nodes that join the cluster in this run, or that get another address.
func addedNodes(c *cluster.Model) (names []string) {
	addresses := map[string]netip.Addr{}
	for _, h := range c.Before.Hosts {
		addresses[h.Name] = h.Address
	}
	for _, h := range c.InScope(c.Inventory.Nodes()) {
		if previous, known := addresses[h.Name]; !known || previous != h.Address {
			names = append(names, h.Name)
		}
	}
	return names
}
