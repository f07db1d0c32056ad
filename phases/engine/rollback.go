package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine/apply"
	"clusterctl/phases/model/cluster"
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

// Undo says when the steps of a disruption are rolled back.
type Undo uint8

// Values of Undo.
const (
	Never     Undo = iota
	OnFailure      // if a unit does not start or the host fails its test
	OnTimer        // unless the run confirms them; the change is on trial until then
)

// unitError says that a unit of a host did not start. A lost connection is not such an error.
type unitError struct{ error }

func (e *unitError) Unwrap() error { return e.error }

// prepareUndo saves what the steps replace. It keeps the timer of a trial from expiring until stop is called.
func (p *procedure) prepareUndo(ctx context.Context) (stop func(), err error) {
	stop = func() {}
	if p.Undo == Never {
		return stop, nil
	}
	err = p.onHost(func(h host.Host) error {
		if p.Undo == OnFailure {
			return apply.Keep(ctx, h, p.Steps)
		}
		err := apply.Trial{
			Steps: p.Steps, Units: cluster.Units(p.Cluster, p.Host), Agent: p.Cluster.Spec.Spec.Network.Agent(),
			Timeout: timescale.Of(ctx, p.timer()), Reboots: p.Reboot != nil,
		}.Arm(ctx, h)
		if err == nil {
			stop = renew(ctx, h)
		}
		return err
	})
	return stop, err
}

func (p *procedure) confirm(ctx context.Context) error {
	switch p.Undo {
	case OnTimer:
		return p.onHost(func(h host.Host) error { return apply.ConfirmTrial(ctx, h) })
	case OnFailure:
		return p.onHost(func(h host.Host) error { return apply.Forget(ctx, h, p.Steps) })
	}
	return nil
}

func (p *procedure) onHost(do func(host.Host) error) error {
	h, err := p.Hosts.Get(p.Host.Name)
	if err != nil {
		return err
	}
	return host.At(p.Host.Name, do(h))
}

func (p *procedure) timer() time.Duration {
	if p.Reboot != nil {
		return rebootTrialTimeout
	}
	return trialTimeout
}

// rollBack returns the host to its previous files and tests it again. The run ends with the cause in any case.
func (p *procedure) rollBack(ctx context.Context, cause error) error {
	const step = "roll back the failed update"
	name := p.Host.Name
	if ctx.Err() != nil {
		return fmt.Errorf("%w\n%s rolls the unconfirmed change back by itself within %s", cause, name, timescale.Of(ctx, p.timer()))
	}
	p.Events.Emit(event.Event{Time: time.Now(), Kind: event.StepStart, Phase: p.Phase, Host: name, Text: step})
	err := p.onHost(func(h host.Host) error { return p.restore(ctx, h) })
	if err == nil {
		again := *p
		again.Titles, again.Progress.Boot = nil, ""
		if err = again.test(ctx); repeats(cause, err) {
			err = remedy.With(fmt.Errorf("%s was rolled back, but the problem remains", name), remedy.Do("find the cause").Run("clusterctl", "doctor", p.Cluster.Spec.Path))
		} else if err != nil {
			err = fmt.Errorf("%s was rolled back, but is still unhealthy; %w", name, err)
		}
	}
	p.Events.Emit(event.Event{Time: time.Now(), Kind: event.StepEnd, Phase: p.Phase, Host: name, Text: step, Err: err})
	if err != nil {
		return fmt.Errorf("the rollout failed and was stopped\n%w", errors.Join(cause, err))
	}
	return &recoveredError{name, cause}
}

func (p *procedure) restore(ctx context.Context, h host.Host) error {
	const failed = "the automatic rollback also failed"
	if p.Undo == OnFailure {
		if err := apply.Revert(ctx, h, p.Steps); err != nil {
			return fmt.Errorf("%s: %w", failed, err)
		}
		return nil
	}
	switch outcome, err := p.awaitRollback(ctx, h, p.timer(), p.Phase, p.Events); {
	case err != nil:
		return fmt.Errorf("cannot verify that the host has rolled the change back: %w", err)
	case outcome.State == "": // The confirmation arrived, but its reply was lost.
		return errors.New("the host has kept the change")
	case outcome.State == resource.TrialStuck:
		return &remedy.Error{Err: errors.New(failed), Remedy: RollbackLog(p.Cluster.Spec.Path, h.Name())}
	}
	return apply.AcknowledgeRollback(ctx, h)
}

// repeats reports whether two errors begin with the same failed health condition.
func repeats(cause, err error) bool {
	first, _ := errors.AsType[*health.Error](cause)
	second, _ := errors.AsType[*health.Error](err)
	return first != nil && second != nil && first.Condition.Name == second.Condition.Name && first.Condition.Host == second.Condition.Host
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
