package replace

import (
	"context"
	"slices"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/spec"
)

// Roll holds the options of Outdated.
type Roll struct {
	NoSurge     bool     // drain workers without adding a temporary worker first
	AllowRemove []string // see Request

	recovered bool // the host of an interrupted replacement is healthy and matches the spec
}

// Outdated replaces every host whose machine differs from the spec, one at a time. Each replacement has all checks and
// gates of a single one. It returns a nil result if no host differs.
func Outdated(ctx context.Context, s session.Session, roll Roll) (*run.Result, error) {
	if _, err := s.Keys(); err != nil {
		return nil, err
	}
	roll.recovered = replacedHostIsHealthy(ctx, s)
	return newRolling(s, command.ReplaceOutdated, roll.AllowRemove).outdated(ctx, roll)
}

// replacedHostIsHealthy reports whether a plain replace would refuse the host of an interrupted replacement.
func replacedHostIsHealthy(ctx context.Context, s session.Session) bool {
	begun, err := s.State.Replacement()
	if err != nil || begun.Host == "" {
		return false
	}
	r, err := run.Inspect(ctx, s, retirement(s, baseIntent(command.ReplaceOutdated, nil), Request{Host: begun.Host}.replacement(s)), check.Blocking)
	if err != nil {
		return false
	}
	defer r.Close()
	return r.Observed.APIError == nil && isHealthy(r)
}

func (r rolling) outdated(ctx context.Context, roll Roll) (*run.Result, error) {
	begun, err := r.State.Replacement()
	if err != nil {
		return nil, err
	}
	steps, err := planRoll(ctx, r.Session, begun, roll)
	if err != nil || len(steps) == 0 && begun == (state.Replacement{}) {
		return nil, err
	}
	if err := r.Admit(run.RestoreEvidence(ctx, r.Session, baseIntent(r.command, nil)), r.command); err != nil {
		return nil, err
	}
	if err := r.confirm(ctx, steps, "each replacement also applies the other changes in the spec, except removals and upgrades"); err != nil {
		return nil, err
	}
	for i, step := range steps {
		if step.change.Verb == provision.Create && slices.ContainsFunc(steps[:i], func(s rollStep) bool { return s.surged }) {
			continue // An earlier run has created all temporary workers.
		}
		if _, err := r.runStep(ctx, step, Request{Force: true}); err != nil {
			return nil, err
		}
	}
	// The last run removes the temporary workers.
	last := baseIntent(r.command, r.allowRemove)
	last.Confirmed, last.Begin = len(steps) > 0, recording(state.Replacement{Spec: r.Spec.Hash})
	resumed := begun != (state.Replacement{}) && !begun.Unhealthy
	for i, pool := range r.Spec.Spec.Workers {
		if resumed || slices.ContainsFunc(steps, func(s rollStep) bool { return s.spec.Spec.Workers[i].Replicas > pool.Replicas }) {
			last.Deferral.Except = append(last.Deferral.Except, temporaryWorker(r.Spec, pool))
		}
	}
	result, err := r.reconcile(ctx, r.Session, last)
	if err != nil {
		return result, err
	}
	return result, r.finish(ctx)
}

// planRoll returns the steps that remain after the recorded one.
func planRoll(ctx context.Context, s session.Session, begun state.Replacement, roll Roll) ([]rollStep, error) {
	changes, err := s.Provider.Preview(ctx, s.Spec)
	if err != nil {
		return nil, err
	}
	inv, err := s.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	if begun.Unhealthy || roll.recovered {
		begun.Spec = "" // The worker may have recovered, so the record is no reason to delete its machine.
	}
	exists := func(name string) bool {
		return slices.ContainsFunc(changes, func(c provision.Change) bool { return c.Kind == "host" && c.Name == name })
	}
	all := inv // with the temporary workers of an interrupted command
	if slices.ContainsFunc(s.Spec.Spec.Workers, func(p spec.WorkerPool) bool { return exists(temporaryWorker(s.Spec, p)) }) {
		if all, err = s.Provider.Inventory(ctx, withTemporaryWorkers(s.Spec, exists)); err != nil {
			return nil, err
		}
	}
	return rollSteps(s.Spec, inv, changes, zonesOf(s.Spec, all, begun), begun, roll), nil
}
