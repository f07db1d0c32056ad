package operation

import (
	"context"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/gate"
	"clusterctl/provision/event"
)

// observeSettled surveys the cluster after it has rolled back the changes that an earlier run left on trial. Nothing is
// known about such a change, and its timer would otherwise expire in the middle of this run.
func (r *lockedRun) observeSettled(ctx context.Context, e *engine.Env, to event.Sink) (cluster.Snapshot, error) {
	seen, err := r.observe(ctx, e, nil)
	if err != nil {
		return seen, err
	}
	stale := false
	for _, h := range e.Cluster.InScope(e.Cluster.Inventory.Hosts) {
		trial := seen.Reports[h.Name].Trial
		if trial.State == resource.TrialPending {
			if err := e.RollBackTrial(ctx, h.Name, "preflight", to); err != nil {
				return seen, err
			}
			stale = true
			to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "preflight", Host: h.Name,
				Text: "rolled back a change that an earlier run did not confirm (" + trial.Change + ")"})
		}
		if trial.State != "" {
			gate.RemoveTestPods(ctx, e, h.Name)
		}
	}
	if stale {
		return r.observe(ctx, e, nil)
	}
	return seen, nil
}
