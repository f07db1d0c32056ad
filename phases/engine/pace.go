package engine

import (
	"maps"
	"slices"

	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
)

// Limiter is a kind of limit on the workers that are disrupted at the same time.
type Limiter uint8

// Values of Limiter.
const (
	BySharedLimit Limiter = iota // spec.upgradePolicy.maxUnavailable
	ByPoolLimit                  // the maxUnavailable of a pool
	ByPoolSize                   // a pool keeps one worker available
	ByParallel                   // an explicit --parallel
	ByWorkload
)

// Pace is the limit that makes the workers of a rollout take longest.
type Pace struct {
	Rounds int // the least number of groups in which the workers follow each other
	By     Limiter
	AtOnce int                   // the workers that the limit allows; not set for ByWorkload
	Pool   string                // for ByPoolLimit and ByPoolSize
	Slow   disruption.Bottleneck // for ByWorkload
}

// paceLimits is everything that can set the pace of a rollout.
type paceLimits struct {
	plan.Limits
	parallel int                              // 0 is no limit
	slowest  map[string]disruption.Bottleneck // by node
}

// pace returns the pace of some workers. Of equal limits, it names the first one that it considers.
func (l paceLimits) pace(workers []inventory.Host) (out Pace) {
	pools, workloads, shared := map[string]int{}, map[disruption.Bottleneck]int{}, 0
	for _, h := range workers {
		pools[h.Pool]++
		if !l.Pools[h.Pool].Own {
			shared++
		}
		if b, slow := l.slowest[h.Name]; slow {
			workloads[b]++
		}
	}
	consider := func(hosts int, p Pace) {
		if p.AtOnce > 0 && divideUp(hosts, p.AtOnce) > out.Rounds {
			p.Rounds = divideUp(hosts, p.AtOnce)
			out = p
		}
	}
	if l.parallel < l.Total() {
		consider(len(workers), Pace{By: ByParallel, AtOnce: l.parallel})
	}
	consider(shared, Pace{By: BySharedLimit, AtOnce: max(l.Shared, 1)})
	for _, pool := range slices.Sorted(maps.Keys(pools)) {
		p := Pace{By: ByPoolSize, AtOnce: l.Pools[pool].Most, Pool: pool}
		if l.Pools[pool].Own {
			p.By = ByPoolLimit
		}
		consider(pools[pool], p)
	}
	for b, nodes := range workloads {
		rounds := divideUp(nodes*b.Rounds, b.Nodes)
		if rounds > out.Rounds || rounds == out.Rounds && out.By == ByWorkload && b.Slower(out.Slow) {
			out = Pace{Rounds: rounds, By: ByWorkload, Slow: b}
		}
	}
	return out
}

func divideUp(a, b int) int { return (a + b - 1) / b }
