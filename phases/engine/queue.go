package engine

import (
	"cmp"
	"context"
	"slices"

	"clusterctl/phases/engine/disruption"
	"clusterctl/provision/inventory"
)

// unfinishedFirst moves the nodes to the front that an earlier run has left drained, and before them those without a Node.
func (r Rollout) unfinishedFirst(ctx context.Context, hosts []inventory.Host) ([]inventory.Host, error) {
	hosts, err := r.Guard.Order(ctx, r.Phase, hosts)
	deleted := slices.DeleteFunc(slices.Clone(hosts), func(h inventory.Host) bool { return !r.Cluster.Unregistered(h.Name) })
	return append(deleted, slices.DeleteFunc(hosts, func(h inventory.Host) bool { return r.Cluster.Unregistered(h.Name) })...), err // The drains may need them.
}

// orderWorkers sorts each sequence of workers: those that an earlier run has begun, and then one zone after the other. In
// a zone, the first worker of each pool keeps its lead. The nodes of slow workloads follow, so that the other nodes fill
// the places that these leave idle.
func orderWorkers(all []Disruption, zones map[string]int, slowest map[string]disruption.Bottleneck) []inventory.Host {
	type ranked struct {
		inventory.Host
		zone, rounds int
	}
	const begun = -1
	queue, pools := make([]ranked, len(all)), map[string]bool{}
	for i, d := range all {
		queue[i] = ranked{d.Host, zones[d.Host.Name], slowest[d.Host.Name].Rounds}
		if d.Resumed || d.Progress.Tested || d.onlyUncordons() {
			queue[i].zone = begun
		}
		if d.Host.Role == inventory.Worker && !pools[d.Host.Pool] {
			queue[i].rounds, pools[d.Host.Pool] = len(all)+1, true
		}
	}
	for rest := queue; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(h ranked) bool { return h.Role != inventory.Worker })
		if n < 0 {
			n = len(rest)
		}
		slices.SortStableFunc(rest[:n], func(a, b ranked) int { return cmp.Or(cmp.Compare(a.zone, b.zone), cmp.Compare(b.rounds, a.rounds)) })
		rest = rest[min(n+1, len(rest)):]
	}
	hosts := make([]inventory.Host, len(queue))
	for i, h := range queue {
		hosts[i] = h.Host
	}
	return hosts
}
