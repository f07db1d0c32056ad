package session

import (
	"context"
	"errors"
	"fmt"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
)

// NoState returns the error for a cluster that has no state.
func (s Session) NoState() error {
	return remedy.With(fmt.Errorf("cluster %q has no state in %v", s.Name(), s.State),
		remedy.Do("if the cluster exists, restore the state from a copy or rebuild it").Run("clusterctl", "state", "recover", s.Spec.Path).
			Then("otherwise run").Run("clusterctl", "up", s.Spec.Path))
}

// Keys returns the cluster's keys. It fails if the state has none, because the directory may hold only backups.
func (s Session) Keys() (*pki.Secrets, error) {
	stored, found, err := s.State.Secrets()
	if err == nil && !found {
		err = s.NoState()
	}
	return stored, err
}

// ServiceAccountKeys returns the stored public keys as a JSON Web Key Set, or "" if the cluster has no keys yet.
func (s Session) ServiceAccountKeys() (string, error) {
	stored, found, err := s.State.Secrets()
	if err != nil || !found {
		return "", err
	}
	return stored.ServiceAccountKeySet()
}

// CheckState returns an error if the state is not where the spec says, or belongs to another spec.
func (s Session) CheckState(ctx context.Context) error {
	if err := s.State.CheckLocation(); err != nil {
		return err
	}
	if err := inputs.CheckOwner(s.Spec, s.State); err != nil {
		return err
	}
	if p, ok := s.Provider.(provision.StateMover); ok {
		return p.CheckStateLocation(ctx, s.Spec)
	}
	return nil
}

// CheckOwner is the part of CheckState that applies before a migration too.
func (s Session) CheckOwner() error {
	dir := s.State
	if local, _ := dir.Local().HasKeys(); local { // CheckOwner reports a directory that cannot be read.
		dir = dir.Local()
	}
	return inputs.CheckOwner(s.Spec, dir)
}

// CheckRecipients is for a command that encrypts the keys for the spec's recipients, and has no plan.
func (s Session) CheckRecipients() error {
	found, err := check.UnsafeRecipients(s.Spec, s.State)
	return errors.Join(err, finding.Verdict(found))
}

// SignState signs a state that the operator has reviewed, and records that in its history. It contacts no host.
func (s Session) SignState(ctx context.Context, dir *state.Dir) error {
	s.State = dir
	unlock, err := dir.LockLocal(ctx, s.holder())
	if err != nil {
		return err
	}
	defer unlock()
	if err := dir.Sign(); err != nil {
		return err
	}
	return s.RecordAction(nil)
}
