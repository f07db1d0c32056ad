package reboot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/phases/access"
	"clusterctl/phases/disruption"
	"clusterctl/phases/engine"
	"clusterctl/phases/health"
	"clusterctl/phases/kube"
	"clusterctl/phases/lock"
	"clusterctl/phases/plan"
	"clusterctl/phases/state"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
)

const phase = "reboot"

// Rollout is one rolling reboot. Call Load, Plan and Apply in this order.
type Rollout struct {
	Request
	Env      *engine.Env
	State    *state.Dir
	Parallel int
	// PowerOn is called repeatedly while a host reboots, for providers whose hosts do not start by themselves.
	PowerOn func(ctx context.Context, host string) error
	// Around is set if the reboots apply host settings. It then tests each host.
	Around engine.AroundReboot

	networked bool // see hasNetwork
	discards  bool // the state has the progress of a different request

	mu       sync.Mutex // guards progress and State
	progress state.Reboot
}

// applier is a Rollout that holds the cluster lock.
type applier struct {
	*Rollout
	held   *lock.Held
	to     event.Sink
	record engine.Record
}

// Apply carries out a plan and returns the hosts that were rebooted. It starts no further host after a failure.
func (r *Rollout) Apply(ctx context.Context, p Plan, held *lock.Held, to event.Sink, record engine.Record) (rebooted []string, err error) {
	a, began, total := applier{r, held, to, record}, time.Now(), 0
	queue := slices.DeleteFunc(slices.Clone(p.Targets), func(t Target) bool { return len(t.Steps) == 0 })
	for _, t := range queue {
		total += len(t.Steps)
	}
	to.Emit(event.Event{Time: began, Kind: event.PhaseStart, Phase: phase, Text: "drain, reboot and verify hosts", Total: total})
	defer func() {
		to.Emit(event.Event{Time: time.Now(), Kind: event.PhaseEnd, Phase: phase, Took: time.Since(began), Err: err})
	}()
	if err := a.roll(ctx, queue, p.limits); err != nil {
		return nil, err
	}
	if err := r.Env.Guard.Finish(ctx, phase); err != nil {
		return nil, err
	}
	for _, t := range p.Targets {
		if r.progress.Hosts[t.Name].Boot != "" {
			rebooted = append(rebooted, t.Name)
		}
	}
	return rebooted, r.State.FinishReboot()
}

// roll reboots hosts in a sliding window.
func (a applier) roll(ctx context.Context, targets []Target, limits plan.Limits) error {
	away, byName := &workersAway{}, map[string]Target{}
	var hosts []inventory.Host
	for _, t := range targets {
		hosts, byName[t.Name] = append(hosts, t.Host), t
	}
	hosts, err := a.Env.Guard.Order(ctx, phase, hosts)
	if err != nil {
		return err
	}
	if len(hosts) > 1 && len(a.Env.Cluster.Inventory.Workers()) > 1 {
		away.down, _ = a.unavailableWorkers(ctx) // admit repeats the query and reports its error.
	}
	return disruption.Canaries{Skipped: a.Env.Skipped}.Roll(ctx, hosts, a.Parallel, away.window(limits), func(h inventory.Host) error {
		defer away.release(h)
		err := a.admit(ctx, byName[h.Name], limits, away)
		if err == nil {
			err = a.host(ctx, byName[h.Name])
		}
		if err != nil {
			a.Env.Guard.Abort(h.Name)
		}
		return err
	})
}

// begin returns when the workloads allow a host's reboot.
func (a applier) begin(ctx context.Context, t Target) error {
	switch {
	case t.Role == inventory.Etcd:
		return nil
	case t.Steps[0] == Verify:
		return a.Env.Guard.Resume(ctx, phase, t.Name)
	}
	return a.Env.Guard.Begin(ctx, phase, disruption.Node{Name: t.Name, Drained: t.Steps[0] == Drain, Reboots: true})
}

// update stores a change of a host's progress.
func (a applier) update(name string, change func(*state.HostReboot)) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.progress.Hosts[name]
	change(&p)
	a.progress.Hosts[name] = p
	return a.State.SaveReboot(a.progress)
}

func (a applier) progressOf(name string) state.HostReboot {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.progress.Hosts[name]
}

// baseline tests a host once before its command and its reboot. A resumed run uses the stored result, so that it does not
// excuse what the reboot has broken.
func (a applier) baseline(ctx context.Context, h inventory.Host) error {
	if a.progressOf(h.Name).Tested {
		return nil
	}
	excused := a.Env.Baseline(ctx, engine.Change{Host: h, Reboots: true}, phase, a.to)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return a.update(h.Name, func(p *state.HostReboot) { p.Tested, p.Excused = true, excused })
}

func (a applier) host(ctx context.Context, t Target) error {
	if err := a.begin(ctx, t); err != nil {
		return err
	}
	if err := a.update(t.Name, func(*state.HostReboot) {}); err != nil {
		return err
	}
	for _, step := range t.Steps {
		began := time.Now()
		a.to.Emit(event.Event{Time: began, Kind: event.StepStart, Phase: phase, Host: t.Name, Text: string(step)})
		err := a.step(ctx, t.Host, step)
		a.to.Emit(event.Event{Time: time.Now(), Kind: event.StepEnd, Phase: phase, Host: t.Name, Text: string(step), Took: time.Since(began), Err: err})
		if err != nil {
			a.record(phase, t.Name, string(step), "failed")
			if engine.Recovered(err) && slices.Contains(t.Steps, Uncordon) {
				err = errors.Join(err, a.step(ctx, t.Host, Uncordon))
			}
			if step == Run || engine.Recovered(err) {
				return access.At(t.Name, err)
			}
			return access.At(t.Name, fmt.Errorf("the %q step failed: %w", step, err))
		}
		a.record(phase, t.Name, string(step), "done")
	}
	rebooted := a.progressOf(t.Name).Boot != ""
	if err := a.Env.Guard.End(ctx, phase, t.Name, rebooted); err != nil {
		return err
	}
	return a.update(t.Name, func(p *state.HostReboot) { p.Done = true })
}

func (a applier) step(ctx context.Context, h inventory.Host, step Step) error {
	if step != Drain && a.Around == nil {
		if err := a.baseline(ctx, h); err != nil {
			return err
		}
	}
	switch step {
	case Drain:
		return a.Env.Evacuate(ctx, h.Name, phase, a.to)
	case Run:
		return a.runCommand(ctx, h.Name, a.to)
	case RebootIfNeeded:
		if reason, err := a.call(ctx, h.Name, "", "needed"); err != nil || reason == "" {
			return err
		}
		return a.reboot(ctx, h)
	case Reboot:
		if a.Around != nil {
			return a.Around(ctx, h.Name, func(ctx context.Context) error { return a.rebootAndVerify(ctx, h) })
		}
		return a.reboot(ctx, h)
	case Verify:
		if err := a.wait(ctx, a.healthy(h)...); err != nil || a.Around != nil {
			return err
		}
		return a.wait(ctx, a.Env.Proof(engine.Change{Host: h, Reboots: true}, a.progressOf(h.Name).Excused)...)
	case Uncordon:
		return kube.Uncordon(ctx, a.Env.Kube, h.Name)
	}
	return fmt.Errorf("unknown step %q", step)
}

// rebootAndVerify ends the host's current boot, even if the run has rebooted the host before.
func (a applier) rebootAndVerify(ctx context.Context, h inventory.Host) error {
	if err := a.update(h.Name, func(p *state.HostReboot) { p.Boot = "" }); err != nil {
		return err
	}
	if err := a.reboot(ctx, h); err != nil {
		return err
	}
	return a.wait(ctx, a.healthy(h)...)
}

func (a applier) reboot(ctx context.Context, h inventory.Host) error {
	if err := a.wait(ctx, a.canSpare(h)...); err != nil { // The drain and the command may have taken long.
		return err
	}
	boot, err := a.call(ctx, h.Name, "", "boot")
	if err != nil {
		return err
	}
	err = a.update(h.Name, func(p *state.HostReboot) {
		p.Boot = cmp.Or(p.Boot, boot) // The order of an interrupted run may have taken effect by now.
		boot = p.Boot
	})
	if err != nil {
		return err
	}
	err = a.held.Across(ctx, h.Name, func() error {
		if err := a.order(ctx, h.Name, boot); err != nil {
			return err
		}
		return a.wait(ctx, a.booted(h.Name, boot))
	})
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.State.Unchanged()
}

func (a applier) wait(ctx context.Context, conditions ...health.Condition) error {
	return health.Wait(ctx, conditions, phase, a.to)
}
