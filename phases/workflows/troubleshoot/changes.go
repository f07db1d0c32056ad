package troubleshoot

import (
	"context"
	"slices"

	"clusterctl/phases/diagnostics/advice"
	"clusterctl/phases/diagnostics/changes"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
)

// Limits of the hosts whose histories doctor reads: those with a symptom, and the healthy ones of each pool.
const (
	mostSuspects = 10
	mostPeers    = 3
)

// whatChanged returns the differences of the hosts that have a symptom.
func whatChanged(ctx context.Context, r *run.Run, d advice.Diagnosis) (out []finding.Finding) {
	suspects, healthy := hostsToCompare(r.Model(), d.Suspects())
	if len(suspects) == 0 {
		return nil
	}
	hosts := slices.Concat(suspects, healthy)
	histories := make([]observe.History, len(hosts))
	_ = fanout.Each(ctx, r.Parallel, hosts, func(i int, h inventory.Host) error { // The report is valid without a history.
		if handle, err := r.Env.Hosts.Get(h.Name); err == nil {
			if history, err := observe.ReadHistory(ctx, handle); err == nil {
				histories[i] = history
			}
		}
		return nil
	})
	ofHealthy := histories[len(suspects):]
	for i, h := range suspects {
		var peers []observe.Profile
		for j, peer := range healthy {
			if poolOf(peer) == poolOf(h) && ofHealthy[j].Now != nil && histories[i].Now != nil {
				peers = append(peers, ofHealthy[j].Now)
			}
		}
		out = append(out, changes.Describe(h.Name, histories[i], peers)...)
	}
	return out
}

// hostsToCompare returns the named hosts that respond, in that order, and a few healthy hosts of each pool.
func hostsToCompare(c *cluster.Model, names []string) (suspects, healthy []inventory.Host) {
	peers := map[string]int{}
	for _, h := range c.Inventory.Hosts {
		switch condition, suspect := c.Hosts[h.Name].Condition, slices.Contains(names, h.Name); {
		case suspect && condition.Responds() && len(suspects) < mostSuspects:
			suspects = append(suspects, h)
		case !suspect && condition == cluster.Healthy && peers[poolOf(h)] < mostPeers:
			healthy = append(healthy, h)
			peers[poolOf(h)]++
		}
	}
	slices.SortFunc(suspects, func(a, b inventory.Host) int { return slices.Index(names, a.Name) - slices.Index(names, b.Name) })
	return suspects, healthy
}

func poolOf(h inventory.Host) string { return string(h.Role) + "/" + h.Pool }
