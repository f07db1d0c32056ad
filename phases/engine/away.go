package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
)

// workersAway tracks the workers that count against maxUnavailable.
type workersAway struct {
	mu      sync.Mutex
	down    []inventory.Host // failed since the survey, and not Ready at the last query
	claimed []inventory.Host // being rebooted
	expires time.Time        // of the last query
}

// admits reports whether a worker may start in addition to others. A worker that is down already adds nothing.
func (w *workersAway) admits(limits plan.Limits, others []inventory.Host, next inventory.Host) bool {
	away := slices.Concat(others, w.down)
	slices.SortFunc(away, func(a, b inventory.Host) int { return cmp.Compare(a.Name, b.Name) })
	away = slices.CompactFunc(away, func(a, b inventory.Host) bool { return a.Name == b.Name })
	return slices.ContainsFunc(away, named(next)) || limits.Admits(away, next)
}

// queryLifetime, for each worker, is how long one list of the nodes serves all reboots. The cost of a rollout then grows
// linearly. With 1,000 workers, this adds 10 s to the 50 s that Kubernetes takes to notice a silent node.
const queryLifetime = 10 * time.Millisecond

// refresh finds the workers that have failed since the survey, unless a recent query has. A worker that was down before
// does not count, because it says nothing about the rollout and may never return.
func (w *workersAway) refresh(ctx context.Context, e *Env) error {
	w.mu.Lock()
	began, expires := time.Now(), w.expires
	w.mu.Unlock()
	if began.Before(expires) {
		return nil
	}
	nodes, err := e.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	ready, networked := map[string]bool{}, e.Cluster.HasNetwork()
	for _, n := range nodes.Items {
		ready[n.Name] = !networked || kube.NodeReady(&n) == nil
	}
	workers := e.Cluster.Awake(e.Cluster.Inventory.Workers())
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expires = began.Add(time.Duration(len(workers)) * queryLifetime)
	w.down = slices.DeleteFunc(workers, func(h inventory.Host) bool {
		surveyed := e.Cluster.Hosts[h.Name].Condition
		return ready[h.Name] || surveyed != cluster.Healthy && !surveyed.Absent()
	})
	return nil
}

func (w *workersAway) claim(limits plan.Limits, next inventory.Host) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.admits(limits, w.claimed, next) {
		return fmt.Errorf("spec.upgradePolicy.maxUnavailable is %d, and these workers are not Ready: %s", limits.Shared, strings.Join(inventory.Inventory{Hosts: w.down}.Names(), ", "))
	}
	w.claimed = append(w.claimed, next)
	return nil
}

func (w *workersAway) release(h inventory.Host, mayBeDown bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if mayBeDown {
		w.expires = time.Time{}
	}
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

// workerSlot holds when a worker may go down in addition to those that have failed during the run.
func (e *Env) workerSlot(h inventory.Host, limits plan.Limits, away *workersAway) health.Condition {
	return health.Condition{Name: "other workers Ready", Timeout: UnitTimeout, Every: time.Second, Check: func(ctx context.Context) error {
		if err := away.refresh(ctx, e); err != nil {
			return err
		}
		return away.claim(limits, h)
	}}
}
