package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/access"
	"clusterctl/phases/apply"
	"clusterctl/phases/health"
	"clusterctl/phases/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// unitError says that a unit of a host did not start.
type unitError struct {
	host string
	err  error
}

func (e *unitError) Error() string { return e.err.Error() }

func (e *unitError) Unwrap() error { return e.err }

// unitFailed marks an error of a step that restarted or stopped a unit: the host said so itself. A lost link
// says nothing about the unit.
func unitFailed(name string, s plan.Step, err error) error {
	if _, said := errors.AsType[*host.ExitError](err); said && (s.Interrupts() || s.Guarded) {
		return &unitError{name, err}
	}
	return err
}

// closedError says why no pods may come to a host: its own have not left it, or what runs there is unhealthy.
type closedError struct {
	host string
	err  error
}

func (e *closedError) Error() string { return e.err.Error() }

func (e *closedError) Unwrap() error { return e.err }

// broken lists the hosts whose units did not start or did not become healthy. Where pods did not leave nothing was restarted yet.
func broken(err error) []string {
	return blamed(err, func(err error) (string, bool) {
		switch e := err.(type) {
		case *unitError:
			return e.host, true
		case *health.Error:
			return e.Condition.Host, true
		case *closedError:
			return "", true
		}
		return "", false
	})
}

// closed lists the hosts that no pods may come to.
func closed(err error) []string {
	return blamed(err, func(err error) (string, bool) {
		e, ok := err.(*closedError)
		if !ok {
			return "", false
		}
		return e.host, true
	})
}

// blamed lists the hosts that errors are of. What is inside of one of which host knows is not looked at.
func blamed(err error, host func(error) (name string, known bool)) []string {
	if err == nil {
		return nil
	}
	if name, known := host(err); known {
		return []string{name}
	}
	switch e := err.(type) {
	case interface{ Unwrap() []error }:
		var out []string
		for _, one := range e.Unwrap() {
			out = append(out, blamed(one, host)...)
		}
		return out
	case interface{ Unwrap() error }:
		return blamed(e.Unwrap(), host)
	}
	return nil
}

// keep sets aside what a batch replaces on a host where it restarts or stops something.
func (e *Env) keep(ctx context.Context, b plan.Batch, name string) error {
	if !b.InterruptsOn(name) {
		return nil
	}
	h, err := e.Hosts.Get(name)
	if err != nil {
		return err
	}
	return access.At(name, apply.Keep(ctx, h, b.Steps[name]))
}

// verifier waits until a host is healthy.
type verifier func(ctx context.Context, host string) error

// endBatch ends a batch: what was set aside is dropped when all is well. Where a unit that ran before
// does not come up with what is new, its host goes back to what it ran, as a whole: a bad version
// or argument costs one restart and no host. The run ends with the cause in any case.
func (e *Env) endBatch(ctx context.Context, b plan.Batch, cause error, verify verifier, phase string, to event.Sink) error {
	bad := broken(cause)
	var outcomes []string
	unrepaired := false
	for _, name := range b.Hosts {
		if !b.InterruptsOn(name) || e.Skipped(name) || ctx.Err() != nil {
			continue
		}
		h, err := e.Hosts.Get(name)
		switch {
		case err != nil:
		case slices.Contains(bad, name):
			if err = e.rollBackHost(ctx, h, b, verify, phase, to); err != nil {
				if repeats(cause, err) {
					err = remedy.With(fmt.Errorf("%s was rolled back, but the problem remains", name), "find the cause: clusterctl doctor %s", e.Cluster.Spec.Path)
				}
				err = &closedError{name, err}
				unrepaired = true
			} else {
				outcomes = append(outcomes, name+" was rolled back and is healthy again")
			}
		case cause == nil:
			err = apply.Forget(ctx, h, b.Steps[name])
		}
		cause = joined(cause, err)
	}
	if len(outcomes) > 0 {
		return fmt.Errorf("the rollout failed and was stopped; %s\noriginal error: %w", strings.Join(outcomes, "; "), cause)
	}
	if unrepaired {
		return fmt.Errorf("the rollout failed and was stopped\n%w", cause)
	}
	return cause
}

// repeats reports whether err is a failed health condition that cause already has.
func repeats(cause, err error) bool {
	failed, ok := errors.AsType[*health.Error](err)
	if !ok {
		return false
	}
	return len(blamed(cause, func(err error) (string, bool) {
		first, ok := err.(*health.Error)
		return failed.Condition.Name, ok && first.Condition.Name == failed.Condition.Name && first.Condition.Host == failed.Condition.Host
	})) > 0
}

// joined adds what became of a host to the cause, on lines of its own.
func joined(cause, more error) error {
	if more == nil {
		return cause
	}
	return errors.Join(cause, more)
}

func (e *Env) rollBackHost(ctx context.Context, h host.Host, b plan.Batch, verify verifier, phase string, to event.Sink) (err error) {
	name := h.Name()
	to.Emit(event.Event{Time: time.Now(), Kind: event.StepStart, Phase: phase, Host: name, Text: "roll back the failed update"})
	defer func() {
		to.Emit(event.Event{Time: time.Now(), Kind: event.StepEnd, Phase: phase, Host: name, Text: "roll back the failed update", Err: err})
	}()
	if err := apply.Revert(ctx, h, b.Steps[name]); err != nil {
		return fmt.Errorf("the automatic rollback also failed: %w", access.At(name, err))
	}
	if err := verify(ctx, name); err != nil {
		return fmt.Errorf("%s was rolled back, but is still unhealthy; %w", name, access.At(name, err))
	}
	return nil
}
