package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine/apply"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Record is told of every step that is over.
type Record func(phase, host, step, result string)

// Apply carries out a plan: phases in order, within a phase waves in order, within a wave
// batches in order, within a batch hosts together. It stops at the first batch that goes wrong
// or whose gates do not hold, and touches nothing after it. A worker that is lost on the way is left
// out, and the end is a *LeftError.
//
// Where nothing is to be done only the last phase is walked: its gates are those of all others.
func Apply(ctx context.Context, e *Env, planned []Planned, parallel int, to event.Sink, record Record) error {
	if Steps(planned) == 0 && len(planned) > 0 {
		planned = planned[len(planned)-1:]
	}
	withSteps := slices.DeleteFunc(slices.Clone(planned), func(p Planned) bool { return p.Len() == 0 })
	for _, p := range planned {
		began := time.Now()
		start := event.Event{Time: began, Kind: event.PhaseStart, Phase: p.Phase.Name, Text: p.Phase.Doc, Total: p.Len()}
		if p.Len() > 0 {
			start.Position = event.Position{Number: 1 + slices.IndexFunc(withSteps, func(o Planned) bool { return o.Phase.Name == p.Phase.Name }), Of: len(withSteps)}
		}
		to.Emit(start)
		err := applyPhase(ctx, e, p, parallel, to, record)
		to.Emit(event.Event{Time: time.Now(), Kind: event.PhaseEnd, Phase: p.Phase.Name, Took: time.Since(began), Err: err})
		if err != nil {
			return errors.Join(fmt.Errorf("phase %q: %w", p.Phase.Name, err), e.Left())
		}
	}
	return e.Left()
}

func applyPhase(ctx context.Context, e *Env, p Planned, parallel int, to event.Sink, record Record) error {
	r := Rollout{e, p.Phase.Name, parallel, to, record}
	for _, w := range p.Waves {
		if err := r.applyWave(ctx, w); err != nil {
			return r.cleanUp(ctx, w.Wave.Rollback, err)
		}
	}
	if p.Phase.Gates == nil {
		return nil
	}
	return e.hold(ctx, p.Phase.Gates(e), p.Phase.Name, to)
}

func (r Rollout) applyWave(ctx context.Context, w PlannedWave) error {
	if len(w.Batches) > 0 && w.Wave.Entry != nil {
		if err := r.hold(ctx, w.Wave.Entry(r.Env), r.Phase, r.Events); err != nil {
			return err
		}
	}
	if steps := w.steps(""); len(steps) > 0 && steps[len(steps)-1].Key.Kind == resource.KindAgentPods {
		return r.changeNetwork(ctx, w.Wave, steps)
	}
	for batches := w.Batches; len(batches) > 0; {
		n := slices.IndexFunc(batches, func(b plan.Batch) bool { return !b.Rolling && !w.Wave.Reboots })
		if n < 0 {
			n = len(batches)
		}
		var err error
		if all := r.disruptions(w, batches[:n]...); n > 0 {
			if w.Wave.Reboots {
				slices.SortStableFunc(all, func(a, b Disruption) int { return r.RebootRank(a.Host) - r.RebootRank(b.Host) })
			}
			err = r.Roll(ctx, r.repairsFirst(ctx, w.Wave, all))
		} else {
			err = r.applyTogether(ctx, w, batches[0])
		}
		if err != nil {
			return err
		}
		batches = batches[max(n, 1):]
	}
	return nil
}

// applyTogether applies a batch on all of its hosts at once. It restarts components only if none works without the others.
func (r Rollout) applyTogether(ctx context.Context, w PlannedWave, b plan.Batch) error {
	if !b.Interrupts() && !w.Wave.Guarded {
		if err := r.applyBatch(ctx, b); err != nil {
			return err
		}
		return r.hold(ctx, batchGates(r.Env, w, b), r.Phase, r.Events)
	}
	if err := r.wait(ctx, eachHost(r.Env, b, w.Wave.Before)...); err != nil {
		return err
	}
	return fanout.Each(ctx, max(r.Parallel, len(r.Cluster.Inventory.MayHoldEtcd())), r.disruptions(w, b), func(_ int, d Disruption) error {
		if d.Before = nil; d.Test > Files { // The cluster does not serve, so a host has no baseline.
			d.Test, d.Undo = Untested, OnFailure
		}
		if err := r.Disrupt(ctx, d); err != nil && !r.SkipHost(d.Host.Name, err) {
			return err
		}
		return nil
	})
}

// cleanUp brings about what a wave that went wrong must leave behind, up to the first thing that fails: what
// follows counts on it. An interrupted wave is left as it is: the next run continues it.
func (r Rollout) cleanUp(ctx context.Context, want []resource.Resource, cause error) error {
	if len(want) == 0 || ctx.Err() != nil {
		return cause
	}
	for one := range slices.Chunk(want, 1) {
		for _, b := range plan.Batches(plan.Diff(one, nil), r.Cluster.Known(), plan.Order{}) {
			if err := r.applyBatch(ctx, b); err != nil {
				return errors.Join(cause, fmt.Errorf("cannot roll back: %w", err))
			}
		}
	}
	return cause
}

func batchGates(e *Env, w PlannedWave, b plan.Batch) []health.Condition {
	gates := []func(*Env, inventory.Host) []health.Condition{w.Wave.Gates}
	if slices.ContainsFunc(w.Batches, plan.Batch.Interrupts) {
		gates = append(gates, w.Wave.Restarted)
	}
	out := eachHost(e, b, gates...)
	giveUp := map[string]func(context.Context) error{}
	for _, name := range b.Hosts {
		giveUp[name] = e.Crashing(name, restartedUnits(b.Steps[name]))
	}
	for i, c := range out {
		if h := giveUp[c.Host]; h != nil {
			out[i].GiveUp = h
		}
	}
	return out
}

// eachHost gives the conditions of a batch's hosts that are not skipped.
func eachHost(e *Env, b plan.Batch, gates ...func(*Env, inventory.Host) []health.Condition) []health.Condition {
	var out []health.Condition
	for _, name := range b.Hosts {
		h, ok := e.Cluster.Inventory.Get(name)
		for _, gate := range gates {
			if ok && gate != nil && !e.Skipped(name) {
				out = append(out, gate(e, h)...)
			}
		}
	}
	return out
}

func (r Rollout) applyBatch(ctx context.Context, b plan.Batch) error {
	return fanout.Each(ctx, r.Parallel, b.Hosts, func(_ int, name string) error {
		return r.applySteps(ctx, name, r.present(b.Steps[name]), r.SkipHost)
	})
}

// applySteps applies and reports the steps of one host. skip decides whether the run continues without the host after an error.
func (r Rollout) applySteps(ctx context.Context, name string, steps []plan.Step, skip func(string, error) bool) error {
	if r.Skipped(name) || len(steps) == 0 {
		return nil
	}
	if err := r.Lock.Await(ctx); err != nil {
		return err
	}
	say, next := reporter(r.Phase, name, steps, r.Events), 0
	say(0, nil)
	err := r.applyHost(ctx, r.Phase, name, steps, r.Events, func(s plan.Step) {
		r.Record(r.Phase, name, s.Describe(), "done")
		next++
		say(next, nil)
	})
	if err == nil {
		return nil
	}
	say(next, err)
	failed := steps[min(next, len(steps)-1)]
	if skip(name, err) {
		r.Record(r.Phase, name, failed.Describe(), "skipped")
		return nil
	}
	r.Record(r.Phase, name, failed.Describe(), "failed")
	if errors.As(err, new(*host.ExitError)) && (failed.Interrupts() || resource.SettingOf(failed.Want) != nil) {
		return &unitError{err}
	}
	return err
}

// reporter tells of a host's steps: say(n, nil) when n of them are over, say(n, err) when the
// next went wrong.
func reporter(phase, name string, steps []plan.Step, to event.Sink) func(n int, err error) {
	return func(n int, err error) {
		emit := func(kind event.Kind, s plan.Step, err error) {
			to.Emit(event.Event{Time: time.Now(), Kind: kind, Phase: phase, Host: name, Text: s.Describe(), Err: err})
		}
		switch {
		case err != nil:
			emit(event.StepEnd, steps[min(n, len(steps)-1)], err)
			return
		case n > 0:
			emit(event.StepEnd, steps[n-1], nil)
		}
		if n < len(steps) {
			emit(event.StepStart, steps[n], nil)
		}
	}
}

// ownAddons returns the spec's own add-ons that steps change, by name.
func (e *Env) ownAddons(steps []plan.Step) []string {
	changed := map[resource.Key]bool{}
	for _, s := range steps {
		changed[s.Key] = true
	}
	var out []string
	for _, a := range e.Addons() {
		if a.Own && slices.ContainsFunc(a.Objects, func(r resource.Resource) bool { return changed[r.Key()] }) {
			out = append(out, a.Title)
		}
	}
	return out
}

// applyObjects does steps on the API. People's own add-ons are noted as changed before, and an error names the one that it is of.
func (e *Env) applyObjects(ctx context.Context, phase string, steps []plan.Step, to event.Sink, done func(plan.Step)) error {
	if err := e.Kube.Unsettle(ctx, e.ownAddons(steps)); err != nil {
		return err
	}
	left := steps
	err := e.applyAPISteps(ctx, phase, steps, to, func(s plan.Step) {
		e.note(s.Key)
		left = left[1:]
		done(s)
	})
	if err != nil && len(left) > 0 {
		for _, name := range e.ownAddons(left[:1]) {
			err = fmt.Errorf("add-on %s: %w", name, err)
		}
	}
	return e.blame(ctx, err)
}

// applyHost does a host's steps in order: those of its node through the API, the others on it.
func (e *Env) applyHost(ctx context.Context, phase, name string, steps []plan.Step, to event.Sink, done func(plan.Step)) error {
	switch {
	case name == "" && steps[0].Key.Kind == resource.KindNoPods: // no wave has several of these
		return e.evacuateAll(ctx, phase, steps, to, done)
	case name == "" && steps[0].Key.Kind == resource.KindNoNode:
		return e.removeNodes(ctx, phase, steps, to, done)
	case name == "" && steps[0].Key.Kind.Executor() == resource.ByEtcd:
		return apply.Etcd(ctx, e.Etcd(), steps, done)
	case name == "":
		return e.applyObjects(ctx, phase, steps, to, done)
	}
	h, err := e.Hosts.Get(name)
	if err == nil {
		err = errors.Join(e.spareMember(ctx, name, steps), e.admitEmptyMember(ctx, name, steps))
	}
	if err != nil {
		return err
	}
	if v, ok := steps[0].Want.(resource.Vacant); ok { // no wave has anything beside it
		if err = e.vacate(ctx, h, v, phase, to); err == nil {
			done(steps[0])
		}
		return host.At(name, err)
	}
	for len(steps) > 0 {
		n := 1
		if steps[0].Key.Kind.InAPI() {
			err = e.schedule(ctx, phase, steps[0], to)
			if err == nil {
				done(steps[0])
			}
		} else {
			for n < len(steps) && !steps[n].Key.Kind.InAPI() {
				n++
			}
			err = apply.Host(ctx, e.transfers.On(h), steps[:n], done)
		}
		if err != nil {
			return host.At(name, err)
		}
		steps = steps[n:]
	}
	return nil
}
