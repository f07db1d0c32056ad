package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Action names a part of the node procedure in the output and in the journal.
type Action string

// The actions, in their order.
const (
	Drain    Action = "drain"
	Run      Action = "run"
	Reboot   Action = "reboot"
	Verify   Action = "verify"
	Uncordon Action = "uncordon"
)

// Disruption is what a command does to one host. Each field other than Host is optional.
type Disruption struct {
	Host inventory.Host

	Before      []health.Condition // must hold before the host is touched
	AffectsPods bool               // the run's Guard must admit the node
	Canary      bool               // it needs a canary, even if it neither affects pods nor changes settings
	Drain       *drain.Options
	Leaves      bool // the node is drained for good

	Steps  []plan.Step
	Undo   Undo                        // of the steps
	Run    func(context.Context) error // a change that cannot be rolled back
	Reboot *Boot

	Gates    func() []health.Condition // must hold after the change, and after a rollback
	Test     Scope
	Uncordon bool

	Titles map[Action]string // an action without a title is not reported
	// Progress is how far an earlier run came, and Save stores it. Resumed is set if that run has rebooted the host.
	Progress state.HostReboot
	Save     func(state.HostReboot) error
	Resumed  bool

	tracker *tracker
}

// Rollout applies disruptions in one phase of a run.
type Rollout struct {
	*Env
	Phase    string
	Parallel int
	Events   event.Sink
	Record   Record // may be nil if no disruption has steps or titles
}

// procedure is a disruption in progress.
type procedure struct {
	Rollout
	Disruption
}

// Disrupt is the only way in which a command changes a node that is in use: admit, drain, baseline, change, reboot, test,
// roll back on failure, uncordon.
func (r Rollout) Disrupt(ctx context.Context, d Disruption) error {
	p, name := &procedure{r, d}, d.Host.Name
	defer r.disrupting.Delete(name)
	var err error
	for _, stage := range []struct {
		name string
		do   func(context.Context) error
	}{{"waiting until the cluster can spare it", p.admit}, {"draining", p.drain}, {"testing before the change", p.baseline}, {"changing", p.change}, {"waiting for workloads", p.uncordon}} {
		if err == nil {
			err = r.Lock.Await(ctx)
		}
		if err == nil && !r.Skipped(name) {
			if stage.name != "draining" || d.Drain != nil {
				d.tracker.reach(name, stage.name)
			}
			err = stage.do(ctx)
		}
	}
	switch guard := p.guard(); {
	case errors.Is(err, disruption.ErrPostponed):
		d.tracker.postpone(name)
		return err
	case err != nil:
		guard.Abort(name)
		return err
	case r.isLost(name, r.whySkipped(name)):
		guard.Forget(ctx, r.Phase, name)
	case d.Leaves:
		guard.Release(name)
	default:
		if err := guard.End(ctx, r.Phase, name, p.Progress.Boot != ""); err != nil {
			return err
		}
	}
	p.Progress.Done = true
	d.tracker.reach(name, "")
	return p.save()
}

// guard returns nil, which admits everything, if no pod can be affected.
func (p *procedure) guard() *disruption.Guard {
	if !p.AffectsPods {
		return nil
	}
	return p.Guard
}

// admit waits until the cluster and its workloads can spare the host.
func (p *procedure) admit(ctx context.Context) error {
	if pending := p.Cluster.OnTrial(); len(pending) > 0 && p.Tester != nil {
		return fmt.Errorf("cannot change %s while an unconfirmed change is on trial on %s", p.Host.Name, pending[0].Name)
	}
	if p.Resumed {
		p.disrupting.Store(p.Host.Name, true)
		return p.guard().Resume(ctx, p.Phase, p.Host.Name)
	}
	if err := p.inTime(); err != nil {
		return err
	}
	if err := cmp.Or(p.spare(ctx), p.inTime()); err != nil {
		return err
	}
	if err := p.guard().Begin(ctx, p.Phase, p.guardedNode(p.Disruption)); err != nil {
		return err
	}
	p.disrupting.Store(p.Host.Name, true)
	return p.save()
}

// inTime applies the deadline. It never parts hosts that must restart together, and leaves no finished node cordoned.
func (p *procedure) inTime() error {
	if p.tracker == nil || p.Drain == nil && p.Reboot == nil && p.Uncordon {
		return nil
	}
	return p.Deadline.Check("host " + p.Host.Name)
}

// spare waits until the control plane works without what the disruption stops.
func (p *procedure) spare(ctx context.Context) error {
	if p.Reboot != nil {
		return p.wait(ctx, slices.Concat(p.Before, p.Tester.CanStop(p.Env, p.Host))...)
	}
	return p.wait(ctx, p.Before...)
}

// drain leaves the node cordoned if pods block it, so that the next run continues there.
func (p *procedure) drain(ctx context.Context) error {
	if p.Drain == nil {
		return nil
	}
	name, o := p.Host.Name, *p.Drain
	if !p.Leaves && !p.Cluster.Hosts[name].NodeReady { // The change may be what repairs the kubelet.
		o.UntilSilent = true
	}
	if o.Surge != nil {
		o.Surge = p.surge(name)
	}
	o.Interrupt = func() error {
		if err := p.Deadline.Check("the change of host " + name); err != nil {
			return remedy.With(err, remedy.Do("to shorten the wait, set spec.upgradePolicy.maxGracePeriod"))
		}
		return nil
	}
	return p.report(Drain, func() error {
		if p.Leaves {
			if err := p.withdraw(ctx, name); err != nil {
				return err
			}
		}
		err := drain.Node(ctx, p.Kube, name, o, p.Events)
		if err != nil {
			others := `"delete"`
			if len(p.Steps) > 0 && p.Reboot == nil {
				others = `"skip" (skips the node) or "delete" (deletes the pods)`
			}
			err = host.At(name, fmt.Errorf("cannot drain the node: %w", p.blame(ctx, remedied(err, string(o.Stuck), others))))
			if o.Stuck == drain.Skip && p.SkipHost(name, err) {
				return nil
			}
			return err
		}
		if p.Leaves || p.Reboot != nil {
			p.awaitDetach(ctx, name, p.Phase, p.Events)
		}
		return context.Cause(ctx)
	})
}

// change applies and tests the change. After a failure, it uncordons the node only if the host is known to work.
func (p *procedure) change(ctx context.Context) error {
	stop, err := p.prepareUndo(ctx)
	if err != nil {
		if p.Reboot == nil && p.SkipHost(p.Host.Name, err) {
			return nil
		}
		return err
	}
	err = p.apply(ctx)
	applied := err == nil
	if applied {
		p.tracker.reach(p.Host.Name, map[bool]string{false: "testing", true: "rebooting and testing"}[p.Reboot != nil])
		err = p.test(ctx)
	}
	stop()
	broken := applied && err != nil || errors.As(err, new(*unitError))
	if err == nil {
		err = p.confirm(ctx)
	}
	switch {
	case err == nil:
		return nil
	case p.Undo == OnTimer || p.Undo == OnFailure && broken && ctx.Err() == nil:
		if err = p.rollBack(ctx, err); !Recovered(err) {
			return err
		}
	case broken || !p.Uncordon || p.Gates == nil || ctx.Err() != nil || host.IsTransport(err):
		return err
	default: // No unit has failed, so the host may still work.
		if failed := p.wait(ctx, p.Gates()...); failed != nil {
			return errors.Join(err, failed)
		}
	}
	return errors.Join(err, p.uncordon(ctx))
}

// apply repeats the admission before it stops etcd, because another member can fail during the baseline and the uploads.
func (p *procedure) apply(ctx context.Context) error {
	steps, never := p.Steps, func(string, error) bool { return false }
	if i := slices.IndexFunc(steps, func(s plan.Step) bool { return s.Interrupts() && s.Key.Name == "etcd.service" }); i >= 0 && len(p.Before) > 0 {
		if err := p.applySteps(ctx, p.Host.Name, steps[:i], never); err != nil {
			return err
		}
		if err := p.spare(ctx); err != nil {
			return err
		}
		steps = steps[i:]
	}
	if err := p.applySteps(ctx, p.Host.Name, steps, never); err != nil || p.Run == nil {
		return err
	}
	return p.report(Run, func() error { return host.At(p.Host.Name, p.Run(ctx)) })
}

func (p *procedure) uncordon(ctx context.Context) error {
	if !p.Uncordon {
		return nil
	}
	return p.report(Uncordon, func() error { return host.At(p.Host.Name, p.blame(ctx, kube.Uncordon(ctx, p.Kube, p.Host.Name))) })
}

// report runs an action between its events, and writes its result to the journal.
func (p *procedure) report(a Action, do func() error) error {
	title, name := p.Titles[a], p.Host.Name
	if title == "" {
		return do()
	}
	began, result := time.Now(), "done"
	p.Events.Emit(event.Event{Time: began, Kind: event.StepStart, Phase: p.Phase, Host: name, Text: title})
	err := do()
	if err != nil {
		result = "failed"
	} else if p.Skipped(name) {
		result = "skipped"
	}
	p.Events.Emit(event.Event{Time: time.Now(), Kind: event.StepEnd, Phase: p.Phase, Host: name, Text: title, Took: time.Since(began), Err: cmp.Or(err, p.whySkipped(name))})
	p.Record(p.Phase, name, title, result)
	return err
}

func (p *procedure) save() error {
	if p.Save == nil {
		return nil
	}
	p.stateAccess.Lock()
	defer p.stateAccess.Unlock()
	return p.Save(p.Progress)
}

func (r Rollout) wait(ctx context.Context, conditions ...health.Condition) error {
	return health.Wait(ctx, conditions, r.Phase, r.Events)
}

// Disrupting reports whether the run is changing a host right now.
func (e *Env) Disrupting(name string) bool {
	_, active := e.disrupting.Load(name)
	return active
}
