package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/access"
	"clusterctl/phases/apply"
	"clusterctl/phases/cluster"
	"clusterctl/phases/health"
	"clusterctl/phases/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	trialTimeout       = 90 * time.Second // from the last contact with clusterctl to a host's own rollback
	rebootTrialTimeout = 5 * time.Minute  // the same for a change with a reboot, after which sshd may start late
	renewalInterval    = 15 * time.Second
	rollbackTimeout    = 5 * time.Minute
)

// trial is a change of one host that is rolled back unless the host proves that it still works.
type trial struct {
	*Env
	host  string
	phase string
	to    event.Sink

	steps []plan.Step
	// change applies the steps, and settle waits until the host runs with its current files, also after a rollback.
	change, settle func(context.Context) error
	reboots        bool

	tested  Change
	excused []string
}

// recoveredError is the failure of a change after which the host works as before.
type recoveredError struct {
	host  string
	cause error
}

func (e *recoveredError) Error() string {
	return fmt.Sprintf("the rollout failed and was stopped; %s was rolled back and is healthy again\noriginal error: %v", e.host, e.cause)
}

// Unwrap hides a lost connection, because the host is reachable again.
func (e *recoveredError) Unwrap() error {
	if host.IsTransport(e.cause) {
		return nil
	}
	return e.cause
}

// Recovered reports whether an error is of a change that was rolled back, so that its host can take pods again.
func Recovered(err error) bool { return errors.As(err, new(*recoveredError)) }

// onTrial reports whether a batch is applied as a trial. A control-plane component that also gets a new version or new
// certificates is not, because a timer could roll it back after the other members have come to depend on them.
func (e *Env) onTrial(w Wave, b plan.Batch) bool {
	if !e.proves() || w.NoRevert || len(b.Hosts) != 1 || !b.Interrupts() || e.Skipped(b.Hosts[0]) {
		return false
	}
	steps := b.Steps[b.Hosts[0]]
	return plan.ChangesSettings(steps) && (w.DisruptsNodes || !slices.ContainsFunc(steps, func(s plan.Step) bool {
		return s.Key.Kind != resource.KindUnit && resource.SettingOf(s.Want) == nil
	}))
}

func (t trial) run(ctx context.Context) error {
	h, err := t.Hosts.Get(t.host)
	if err != nil {
		return err
	}
	t.tested = t.changeOf(t.host, t.steps)
	t.tested.Settings, t.tested.Reboots = true, t.reboots
	t.excused = t.Baseline(ctx, t.tested, t.phase, t.to)
	kept := withoutReboot(t.steps)
	if len(kept) == 0 { // An earlier change has asked for this reboot, so there is nothing to roll back.
		return t.verify(ctx)
	}
	armed := apply.Trial{Steps: kept, Units: cluster.Units(t.Cluster, t.tested.Host), Timeout: timescale.Of(ctx, t.timeout()), Reboots: t.reboots}
	if err := armed.Arm(ctx, h); err != nil {
		if !t.reboots && t.SkipHost(t.host, err) {
			return nil
		}
		return access.At(t.host, err)
	}
	stop := renew(ctx, h)
	err = t.change(ctx)
	if err == nil && t.Skipped(t.host) {
		err = t.whySkipped(t.host)
	}
	if err == nil {
		err = t.verify(ctx)
	}
	stop()
	if err == nil {
		err = access.At(t.host, apply.ConfirmTrial(ctx, h))
	}
	if err == nil {
		return nil
	}
	return t.rollBack(ctx, h, err)
}

func (t trial) timeout() time.Duration {
	if t.reboots {
		return rebootTrialTimeout
	}
	return trialTimeout
}

func (t trial) emit(kind event.Kind, text string, err error) {
	t.to.Emit(event.Event{Time: time.Now(), Kind: kind, Phase: t.phase, Host: t.host, Text: text, Err: err})
}

// renew keeps a host's timer from expiring until stop is called. A failed renewal needs no handling: the timer decides.
func renew(ctx context.Context, h host.Host) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(renewalInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
				_ = apply.RenewTrial(ctx, h)
			}
		}
	}()
	return func() { cancel(); <-stopped }
}

// verify tests the login first, because the other conditions would only time out after a lockout.
func (t trial) verify(ctx context.Context) error {
	if err := health.Wait(ctx, []health.Condition{t.newLogin(t.tested.Host)}, t.phase, t.to); err != nil {
		return err
	}
	if err := t.settle(ctx); err != nil {
		return err
	}
	return health.Wait(ctx, t.Proof(t.tested, t.excused), t.phase, t.to)
}

func (t trial) rollBack(ctx context.Context, h host.Host, cause error) (err error) {
	if ctx.Err() != nil {
		return fmt.Errorf("%w\n%s rolls the unconfirmed change back by itself within %s", cause, t.host, timescale.Of(ctx, t.timeout()))
	}
	const step = "roll back the failed update"
	t.emit(event.StepStart, step, nil)
	outcome, err := t.awaitRollback(ctx, h, t.timeout(), t.phase, t.to)
	switch {
	case err != nil:
		err = fmt.Errorf("cannot verify that %s has rolled the change back: %w", t.host, err)
	case outcome.State == "": // The confirmation arrived, but its reply was lost.
		err = fmt.Errorf("%s has kept the change", t.host)
	case outcome.State == resource.TrialStuck:
		err = &remedy.Error{Err: errors.New("the automatic rollback also failed"), Remedy: RollbackLog(t.Cluster.Spec.Path, t.host)}
	default:
		if err = errors.Join(apply.AcknowledgeRollback(ctx, h), t.verify(ctx)); err != nil {
			err = fmt.Errorf("%s was rolled back, but is still unhealthy; %w", t.host, err)
		}
	}
	t.emit(event.StepEnd, step, err)
	if err != nil {
		return fmt.Errorf("the rollout failed and was stopped\n%w", errors.Join(cause, &closedError{t.host, err}))
	}
	return &recoveredError{t.host, cause}
}

// RollbackLog tells where a host has logged its rollback. spec is the path of the spec.
func RollbackLog(spec, name string) remedy.Text {
	return remedy.Textf("read the log of the rollback: clusterctl ssh %s %s --root -- journalctl --unit clusterctl-trial", spec, name)
}

// awaitRollback asks a host to roll back. If the change has locked clusterctl out, it waits for the host's timer.
func (e *Env) awaitRollback(ctx context.Context, h host.Host, timer time.Duration, phase string, to event.Sink) (outcome resource.Trial, err error) {
	asked := false
	err = health.Wait(ctx, []health.Condition{{
		Name: "previous settings restored", Host: h.Name(), Timeout: timer + rollbackTimeout, Every: 2 * time.Second,
		Check: func(ctx context.Context) (err error) {
			if !asked {
				err = apply.AbortTrial(ctx, h)
				asked = err == nil
			}
			if err == nil {
				outcome, err = apply.TrialOutcome(ctx, h)
			}
			switch {
			case host.IsTransport(err):
				return fmt.Errorf("clusterctl cannot log in, so the host rolls back by itself within %s", timescale.Of(ctx, timer))
			case err == nil && outcome.State == resource.TrialPending:
				return errors.New("the rollback is running")
			}
			return err
		},
	}}, phase, to)
	return outcome, err
}

// RollBackTrial ends the trial of a change that an earlier run has left unconfirmed.
func (e *Env) RollBackTrial(ctx context.Context, name, phase string, to event.Sink) error {
	h, err := e.Hosts.Get(name)
	if err == nil {
		_, err = e.awaitRollback(ctx, h, trialTimeout, phase, to)
	}
	return err
}
