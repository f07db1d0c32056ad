package plan

import (
	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/provision/inventory"
)

// Limits says how many workers may be unavailable at the same time.
type Limits struct {
	Shared int // for all pools without a limit of their own, together
	Pools  map[string]PoolLimit
}

// PoolLimit is the limit of one pool.
type PoolLimit struct {
	Most int
	Own  bool // the pool does not count against the shared limit
}

// NewLimits resolves percentages. No limit lets all workers of a pool be unavailable, unless the pool has only one.
func NewLimits(workers []inventory.Host, shared intstr.IntOrString, own map[string]intstr.IntOrString) (Limits, error) {
	sizes, sharing := map[string]int{}, 0
	for _, h := range workers {
		sizes[h.Pool]++
		if _, ok := own[h.Pool]; !ok {
			sharing++
		}
	}
	most, err := Unavailable(sharing, shared)
	out := Limits{Shared: most, Pools: map[string]PoolLimit{}}
	for pool, size := range sizes {
		limit := PoolLimit{Most: max(1, size-1)}
		if value, ok := own[pool]; ok && err == nil {
			limit.Own = true
			limit.Most, err = Unavailable(size, value)
		}
		out.Pools[pool] = limit
	}
	return out, err
}

// Admits reports whether a host may become unavailable in addition to others. Control-plane and etcd hosts are always
// alone.
func (l Limits) Admits(unavailable []inventory.Host, next inventory.Host) bool {
	return l.Room(unavailable)(next)
}

// Room returns Admits for many hosts beside the same unavailable ones.
func (l Limits) Room(unavailable []inventory.Host) func(next inventory.Host) bool {
	pools, shared, alone := map[string]int{}, 0, false
	for _, h := range unavailable {
		pools[h.Pool]++
		if !l.Pools[h.Pool].Own {
			shared++
		}
		alone = alone || serves(h)
	}
	return func(next inventory.Host) bool {
		if alone || serves(next) && len(pools) > 0 {
			return false
		}
		limit, known := l.Pools[next.Pool]
		return (!known || pools[next.Pool] < limit.Most) && (limit.Own || shared < max(l.Shared, 1))
	}
}

// Total returns the most workers that can be unavailable at the same time.
func (l Limits) Total() int {
	own, shared := 0, 0
	for _, p := range l.Pools {
		if p.Own {
			own += p.Most
		} else {
			shared += p.Most
		}
	}
	return max(1, own+min(shared, l.Shared))
}
