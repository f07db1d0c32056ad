package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
)

// workersAway tracks the workers that count against maxUnavailable.
type workersAway struct {
	querying fanout.Mutex

	mu      sync.Mutex
	down    []inventory.Host // failed since the survey, and not Ready at the last query
	claimed []inventory.Host // being rebooted
	expires time.Time        // of the last query
}

// room returns a test of whether a worker may start in addition to others. A worker that is down already adds nothing.
// The caller holds w.mu.
func (w *workersAway) room(limits plan.Limits, others []inventory.Host) func(inventory.Host) bool {
	away := map[string]inventory.Host{}
	for _, h := range slices.Concat(others, w.down) {
		away[h.Name] = h
	}
	fits := limits.Room(slices.Collect(maps.Values(away)))
	return func(next inventory.Host) bool {
		_, counted := away[next.Name]
		return counted || fits(next)
	}
}

// queryLifetime, for each worker, is how long one list of the nodes serves all reboots. The cost of a rollout then grows
// linearly. With 1,000 workers, this adds 10 s to the 50 s that Kubernetes takes to notice a silent node.
const queryLifetime = 10 * time.Millisecond

// refresh finds the workers that have failed since the survey, unless a recent query has. A worker that was down before
// does not count, because it says nothing about the rollout and may never return.
func (w *workersAway) refresh(ctx context.Context, e *Env) error {
	w.querying.Lock()
	defer w.querying.Unlock()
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
	if !w.room(limits, w.claimed)(next) {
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

// window returns the room of the sliding window. parallel caps the hosts in progress, unless it is 0.
func (w *workersAway) window(limits plan.Limits, parallel int) func([]inventory.Host) func(inventory.Host) bool {
	return func(inProgress []inventory.Host) func(inventory.Host) bool {
		if parallel > 0 && len(inProgress) >= parallel {
			return func(inventory.Host) bool { return false }
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.room(limits, inProgress)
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
