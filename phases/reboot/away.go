package reboot

import (
	"cmp"
	"slices"
	"sync"

	"clusterctl/phases/disruption"
	"clusterctl/phases/plan"
	"clusterctl/provision/inventory"
)

// workersAway tracks the workers that count against maxUnavailable.
type workersAway struct {
	mu      sync.Mutex
	down    []inventory.Host // not Ready at the last query
	claimed []inventory.Host // being rebooted
}

// admits reports whether a worker may start in addition to others. A worker that is down already adds nothing.
func (w *workersAway) admits(limits plan.Limits, others []inventory.Host, next inventory.Host) bool {
	away := slices.Concat(others, w.down)
	slices.SortFunc(away, func(a, b inventory.Host) int { return cmp.Compare(a.Name, b.Name) })
	away = slices.CompactFunc(away, func(a, b inventory.Host) bool { return a.Name == b.Name })
	return slices.ContainsFunc(away, named(next)) || limits.Admits(away, next)
}

func (w *workersAway) claim(limits plan.Limits, down []inventory.Host, next inventory.Host) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.down = down; !w.admits(limits, w.claimed, next) {
		return false
	}
	w.claimed = append(w.claimed, next)
	return true
}

func (w *workersAway) release(h inventory.Host) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.claimed, w.down = slices.DeleteFunc(w.claimed, named(h)), slices.DeleteFunc(slices.Clone(w.down), named(h))
}

// window returns the admission rule of the sliding window.
func (w *workersAway) window(limits plan.Limits) disruption.Admits {
	return func(inProgress []inventory.Host, next inventory.Host) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return inProgress[0].Role == inventory.Worker && w.admits(limits, inProgress, next)
	}
}

func named(h inventory.Host) func(inventory.Host) bool {
	return func(other inventory.Host) bool { return other.Name == h.Name }
}
