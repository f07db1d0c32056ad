package check

import (
	"context"
	"strings"

	"clusterctl/components/linux"
	"clusterctl/phases/finding"
	"clusterctl/provision/inventory"
)

// wideEtcdRules names the hosts of an older cluster whose managed firewall admits workers and pods to etcd.
func wideEtcdRules(_ context.Context, in Input) []finding.Finding {
	c := in.Cluster
	var hosts []string
	for _, h := range c.Inventory.Hosts {
		if n := c.Node(h); h.Role != inventory.Worker && c.Inventory.RunsEtcd(h) && !linux.RestrictsEtcd(n) && len(linux.Firewall(n)) > 0 {
			hosts = append(hosts, h.Name)
		}
	}
	if len(hosts) == 0 || c.Spec.Spec.Host.EtcdClients != "" {
		return nil
	}
	return []finding.Finding{{Check: "firewall", Severity: finding.SeverityWarning,
		Message: "the firewall of " + strings.Join(hosts, ", ") + " admits workers and pods to etcd's ports 2379 and 2380",
		Remedy:  "if no pod is a client of etcd, set spec.host.etcdClients: controlPlane; to keep the rules, set it to cluster"}}
}
