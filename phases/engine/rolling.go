package engine

import (
	"context"
	"errors"
	"slices"

	"clusterctl/phases/cluster"
	"clusterctl/phases/disruption"
	"clusterctl/phases/drain"
	"clusterctl/phases/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
)

// Limits returns how many workers of a cluster may be unavailable at the same time.
func Limits(c *cluster.Model) (plan.Limits, error) {
	return plan.NewLimits(c.Inventory.Workers(), c.Spec.MaxUnavailable(), c.Spec.PoolLimits())
}

// rollingRun returns the number of leading batches that share one window.
func rollingRun(batches []plan.Batch) int {
	if i := slices.IndexFunc(batches, func(b plan.Batch) bool { return !b.Rolling }); i >= 0 {
		return i
	}
	return len(batches)
}

// applyRolling applies batches in a sliding window, so that no host waits for the slowest one of its batch.
func applyRolling(ctx context.Context, e *Env, phase string, w PlannedWave, batches []plan.Batch, parallel int, to event.Sink, record Record) error {
	limits, err := Limits(e.Cluster)
	if err != nil {
		return err
	}
	known := e.Cluster.Known()
	var hosts []inventory.Host
	byHost := map[string][]plan.Batch{} // the restart, and then the uncordon if there is one
	for _, b := range batches {
		for _, name := range b.Hosts {
			if h, _ := known.Get(name); byHost[name] == nil {
				hosts = append(hosts, h)
			}
			byHost[name] = append(byHost[name], plan.Batch{Hosts: []string{name}, Steps: b.Steps})
		}
	}
	if w.Wave.DisruptsNodes {
		if hosts, err = e.Guard.Order(ctx, phase, hosts); err != nil {
			return err
		}
	}
	roll := disruption.Roll
	if w.Wave.hasCanaries() {
		roll = disruption.Canaries{Skipped: e.Skipped}.Roll
	}
	return roll(ctx, hosts, parallel, limits.Admits, func(h inventory.Host) error {
		work, open := byHost[h.Name][0], byHost[h.Name][1:]
		if !w.Wave.DisruptsNodes {
			return e.restartHost(ctx, phase, w, work, open, to, record)
		}
		if e.Skipped(h.Name) {
			e.Guard.Forget(ctx, phase, h.Name)
			return nil
		}
		drained := slices.ContainsFunc(work.Steps[h.Name], func(s plan.Step) bool { return s.Verb == plan.Drain })
		if err := e.Guard.Begin(ctx, phase, disruption.Node{Name: h.Name, Drained: drained}); err != nil {
			return err
		}
		if err := e.restartHost(ctx, phase, w, work, open, to, record); err != nil {
			e.Guard.Abort(h.Name)
			return err
		}
		if _, stuck := errors.AsType[*drain.StuckError](e.whySkipped(h.Name)); e.Skipped(h.Name) && !stuck {
			e.Guard.Forget(ctx, phase, h.Name)
			return nil
		}
		return e.Guard.End(ctx, phase, h.Name, false)
	})
}

// restartHost applies the batches of one host. After a failure, it still uncordons a host that was rolled back and is healthy.
func (e *Env) restartHost(ctx context.Context, phase string, w PlannedWave, work plan.Batch, open []plan.Batch, to event.Sink, record Record) error {
	cause := applyGated(ctx, e, phase, w, work, 1, to, record)
	if len(open) == 0 || cause != nil && (ctx.Err() != nil || len(closed(cause)) > 0) {
		return cause
	}
	if cause == nil {
		return applyGated(ctx, e, phase, w, open[0], 1, to, record)
	}
	if err := e.hold(ctx, batchGates(e, w, work), phase, to); err != nil {
		return joined(cause, err)
	}
	return joined(cause, applyBatch(ctx, e, phase, open[0], 1, to, record))
}
