package check

import (
	"context"
	"slices"
	"time"

	"clusterctl/components/coredns"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// JudgeNames warns when cluster DNS gets no answer about names outside of the cluster within a time: an air gap may want
// it so.
func JudgeNames(ctx context.Context, e *engine.Env, within time.Duration) []finding.Finding {
	c := e.Cluster.Spec
	hosts := e.Cluster.Nodes()
	hosts = slices.DeleteFunc(hosts, func(h inventory.Host) bool { return e.Cluster.Hosts[h.Name].Unschedulable })
	if !gate.ChecksNetwork(e) || len(hosts) == 0 || c.Spec.Addons.DNS.Server == "none" {
		return nil
	}
	h, err := e.Hosts.Get(hosts[0].Name)
	if err == nil {
		err = dataplane.AskOutside(ctx, h, c.DNSAddress(), within)
	}
	if err == nil {
		return nil
	}
	if guarded, _ := gate.DNSGuarded(ctx, e); guarded || h != nil && !resolvesServices(ctx, h, c, within) {
		return nil
	}
	return []finding.Finding{{Check: "outside-names", Severity: finding.SeverityWarning,
		Scope:   finding.Scope{Layer: finding.Addons, Symptom: true, Namespace: coredns.Namespace},
		Message: "cluster DNS cannot resolve external names (tested over TCP): " + err.Error(),
		Remedy:  remedy.Do("set spec.network.upstreamDNS to working name servers, then run").Run("clusterctl", "up", c.Path)}}
}

// resolvesServices reports whether cluster DNS works at all. If it does not, its upstream servers are not the cause, and
// the network checks report the outage.
func resolvesServices(ctx context.Context, h host.Host, c *spec.Cluster, within time.Duration) bool {
	ctx, cancel := timescale.WithTimeout(ctx, within)
	defer cancel()
	_, err := dataplane.LookUp(ctx, h, c.DNSAddress(), "kubernetes.default.svc."+c.Spec.Network.ClusterDomain)
	return err == nil
}
