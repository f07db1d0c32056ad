package status

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/components/vip"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// VirtualIP is the API's virtual address.
type VirtualIP struct {
	Address string   `json:"address"`
	Holders []string `json:"holders"` // the reachable hosts that have the address
	Readyz  string   `json:"readyz"`  // ok, or why not
	Health  Health   `json:"health"`
}

// readVirtualIP probes the address from a control-plane host. It prefers one that does not hold it, to test ARP as well.
func (s *Status) readVirtualIP(ctx context.Context, e *engine.Env, note func(finding.Finding)) {
	ip := e.Cluster.Spec.VirtualIP()
	if !ip.IsValid() {
		return
	}
	out := &VirtualIP{Address: ip.String(), Readyz: "no control-plane host is reachable", Health: Unknown}
	s.VirtualIP = out
	prober := ""
	for _, h := range s.Hosts {
		holds := slices.Contains(h.vitals.Addresses, netip.PrefixFrom(ip, 32))
		if holds {
			out.Holders = append(out.Holders, h.Name)
		}
		if h.Role == string(inventory.ControlPlane) && h.Reachable && (prober == "" || !holds) {
			prober = h.Name
		}
	}
	from, found := e.Cluster.Inventory.Get(prober)
	if !found {
		return
	}
	ctx, cancel := timescale.WithTimeout(ctx, timeout)
	defer cancel()
	err := gate.VirtualIP(e, from)[0].Check(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = errNoResponse
	}
	switch {
	case err == nil:
		out.Readyz, out.Health = "ok", Healthy
	case host.IsTransport(err):
		out.Readyz = err.Error()
		note(symptomf(finding.API, "", "cannot check the virtual IP %s: %v", ip, err))
	default:
		out.Readyz, out.Health = err.Error(), Unhealthy
		f := symptomf(finding.API, "", "the API is not ready at the virtual IP %s (tested from %s): %v", ip, prober, err)
		f.Code, f.Remedy = "virtual-ip", journal(e.Cluster.Spec.Path, append(slices.Clone(out.Holders), prober)[0], vip.Name)
		note(f)
	}
}

// readLeaseWebhooks warns about admission webhooks that can delay the failover of the virtual IP.
func (s *Status) readLeaseWebhooks(ctx context.Context, e *engine.Env) {
	if s.VirtualIP == nil {
		return
	}
	ctx, cancel := timescale.WithTimeout(ctx, 2*timeout)
	defer cancel()
	found, err := kube.LeaseWebhooks(ctx, e.Kube)
	if err != nil {
		s.Warnings = append(s.Warnings, warning("", "cannot check which webhooks match Leases: "+err.Error()))
	}
	for _, w := range found {
		unless := ""
		if w.Conditional {
			unless = ", unless its matchConditions exclude them"
		}
		f := warning("", fmt.Sprintf("webhook %s (%s %q) matches Leases in kube-system%s; if it is slow or fails, it delays the virtual IP's failover and can stop the controllers",
			w.Name, w.Kind, w.Configuration, unless))
		f.Code, f.Remedy = "lease-webhooks", remedy.Do("exclude kube-system in the webhook's namespace selector, or Leases in its rules")
		s.Warnings = append(s.Warnings, f)
	}
}
