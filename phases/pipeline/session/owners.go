package session

import (
	"context"
	"errors"
	"slices"

	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Busy returns a *state.LockedError if another command holds the lock of this machine, or of a control plane in inv.
// A host that does not respond counts as unlocked.
func (s Session) Busy(ctx context.Context, pool *host.Pool, inv inventory.Inventory) error {
	if here, held, _ := s.State.LockOwner(); held {
		return &state.LockedError{Path: s.State.Path(), Holder: here}
	}
	hosts, err := ControlPlanes(pool, inv)
	if err != nil {
		return err
	}
	owners, _ := s.owners(ctx, hosts, lock.Options{})
	if i := slices.IndexFunc(owners, func(o lock.Owner) bool { return !o.Holder.Over() }); i >= 0 {
		return &state.LockedError{Path: owners[i].Host, OnHost: true, Holder: owners[i].Holder}
	}
	return nil
}

// owners returns the holders of the locks on hosts, in their order.
func (s Session) owners(ctx context.Context, hosts []host.Host, which lock.Options) (out []lock.Owner, err error) {
	found := make([][]lock.Owner, len(hosts))
	err = fanout.Each(ctx, s.Parallel, hosts, func(i int, h host.Host) error {
		owner, held, err := lock.OwnerOn(ctx, h, which)
		if held {
			found[i] = []lock.Owner{owner}
		}
		return err
	})
	return slices.Concat(found...), err
}

// Locks lists the holders of a cluster's locks.
type Locks struct {
	Hosts    []lock.Owner     // on the control planes, in the order of the inventory
	Provider []provision.Lock // of the provider's state
	Here     *state.Holder    // of the state directory; nil if it is not locked
}

// Unlock shows the holders of the locks, and releases those of other machines after a confirmation. Their runs stop before
// their next change. A lock on this machine ends only with its process, so Unlock returns a *state.LockedError for it.
func (s Session) Unlock(ctx context.Context, show func(Locks) error) error {
	return s.withControlPlanes(ctx, func(hosts []host.Host) error { return s.unlock(ctx, hosts, show) })
}

func (s Session) unlock(ctx context.Context, hosts []host.Host, show func(Locks) error) error {
	owners, unread := s.owners(ctx, hosts, lock.Options{}) // A lock that cannot be read keeps no other from being released.
	found := Locks{Hosts: owners}
	here, local, err := s.State.LockOwner()
	if err != nil {
		return err
	}
	if local {
		found.Here = &here
	}
	locker, _ := s.Provider.(provision.Locker)
	if locker != nil {
		found.Provider, err = locker.Locks(ctx, s.Spec)
		unread = errors.Join(unread, err)
	}
	if err := show(found); err != nil {
		return err
	}
	if len(found.Hosts)+len(found.Provider) == 0 {
		if local {
			return errors.Join(&state.LockedError{Path: s.State.Path(), Holder: here}, unread)
		}
		return unread
	}
	if err := s.Operator.Confirm(ctx, "Release the lock? The run that holds it will stop before its next change."); err != nil {
		return err
	}
	err = fanout.Each(ctx, s.Parallel, owners, func(_ int, owner lock.Owner) error {
		return lock.Break(ctx, hostOf(hosts, owner), owner, lock.Options{})
	})
	if len(found.Provider) > 0 {
		err = errors.Join(err, locker.Unlock(ctx, s.Spec, found.Provider))
	}
	return errors.Join(err, unread)
}
