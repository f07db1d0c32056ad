// Package migration moves a cluster's state to the location in its spec. It is the workflow of "state migrate".
package migration

import (
	"cmp"
	"context"
	"errors"

	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Result says what Migrate has moved.
type Result struct {
	State    bool // the cluster state
	Provider bool // the provider's state
}

// Migrate moves the state from a previous location to the one in the spec, and the provider's state to its backend.
// from is nil if no previous location is known.
func Migrate(ctx context.Context, s session.Session, from *state.Dir, keepDestination bool) (done Result, err error) {
	if s.SpecError != nil {
		return done, s.SpecError
	}
	current := s
	if current.State, err = currentState(from, s.State); err != nil {
		return done, err
	}
	if err := errors.Join(inputs.CheckOwner(s.Spec, current.State), inputs.CheckFormat(current.State), current.CheckRecipients()); err != nil {
		return done, err
	}
	if current.State == from {
		if err := cmp.Or(s.State.Exposure().Err(), refuseDecryption(s.Spec, from)); err != nil {
			return done, err
		}
	}
	inv, _, err := current.LastHosts(ctx)
	if err != nil {
		return done, err
	}
	if keepDestination {
		if err := s.Operator.Confirm(ctx, "Delete the previous state even if it differs from the one at the destination?"); err != nil {
			return done, err
		}
	}
	err = current.WithLocks(ctx, session.LockRequest{Hosts: inv, Need: lock.Any}, func(ctx context.Context, l *session.Locked) (err error) {
		if held, planes := l.Held(), len(inv.ControlPlanes()); held != nil && len(held.Hosts()) <= planes/2 {
			s.Warnf("state", "cannot check whether another machine is changing the cluster: %d of %d control-plane hosts are reachable", len(held.Hosts()), planes)
		}
		done, err = move(ctx, s, from, keepDestination)
		return err
	})
	return done, err
}

// currentState returns the location that has the keys, preferably the previous one.
func currentState(from, to *state.Dir) (*state.Dir, error) {
	for _, dir := range []*state.Dir{from, to} {
		if dir == nil {
			continue
		}
		if found, err := dir.HasKeys(); err != nil || found {
			return dir, err
		}
	}
	if from != nil {
		return nil, state.Migration{From: from, To: to}.MissingSource()
	}
	return nil, cmp.Or(to.CheckLocation(), state.Migration{From: to, To: to}.MissingSource())
}

// refuseDecryption keeps the keys encrypted, because a migration asks for no confirmation.
func refuseDecryption(c *spec.Cluster, from *state.Dir) error {
	change, err := from.Recipients()
	if err != nil || !change.Decrypts || c.Spec.State.Unencrypted {
		return err
	}
	return remedy.With(remedy.Refuse("the spec has no state.ageRecipients, so the migration would store the cluster's keys without encryption"),
		remedy.Do("restore spec.state.ageRecipients, or set spec.state.unencrypted: true"))
}

func move(ctx context.Context, s session.Session, from *state.Dir, keepDestination bool) (done Result, err error) {
	if from != nil {
		if done.State, err = (state.Migration{From: from, To: s.State, KeepDestination: keepDestination}).Run(ctx); err != nil {
			return done, err
		}
	}
	if p, ok := s.Provider.(provision.StateMover); ok {
		if done.Provider, err = p.MoveState(ctx, s.Spec, keepDestination); err != nil {
			return done, err
		}
	}
	if !done.State && !done.Provider {
		return done, nil
	}
	return done, s.RecordAction(nil)
}
