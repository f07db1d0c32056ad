package session

import (
	"context"
	"slices"
	"time"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// LockRequest says where a command takes the cluster lock.
type LockRequest struct {
	// Hosts has the control planes to lock. Without any, only this machine is locked until Locked.Hold adds some.
	Hosts      inventory.Inventory
	Need       int           // see lock.Options
	Purpose    state.Purpose // for the journal
	Content    state.Content // likewise
	Plan       []byte        // likewise; see state.Request
	PauseAfter string        // what the journal records as the pause of the run
}

// Locked is a session that may change the cluster, because no other command can.
type Locked struct {
	Session
	journal *state.Journal
	env     *engine.Env  // the latest that Equip has prepared; may be nil
	held    *lock.Held   // nil while no host is locked
	pools   []*host.Pool // the connections of that lock
}

// Exclusively calls do under the lock of this machine and of the cluster, and records it as a run in the journal.
// The context of do ends if the lock is lost.
func (s Session) Exclusively(ctx context.Context, request LockRequest, do func(context.Context, *Locked) error) error {
	return s.WithLocks(ctx, request, func(ctx context.Context, l *Locked) error { return l.journalled(ctx, request, do) })
}

// WithLocks is Exclusively without a run in the journal.
func (s Session) WithLocks(ctx context.Context, request LockRequest, do func(context.Context, *Locked) error) error {
	if err := inputs.CheckFormat(s.State); err != nil {
		return err
	}
	if s.DryRun {
		return ErrDryRun
	}
	s.runID = newRunID()
	unlock, err := s.State.LockLocal(ctx, s.holder())
	if err != nil {
		return err
	}
	defer unlock()
	l := &Locked{Session: s}
	return l.Hold(ctx, request, func(ctx context.Context) error { return do(ctx, l) })
}

func (s Session) holder() state.Holder {
	who := s.Holder
	who.Since, who.Command = time.Now(), s.Invocation+" "+s.Spec.Path
	return who
}

// Hold calls do under the cluster lock, which it takes or extends to further hosts. It refuses if another machine has
// changed the state since this session read it.
func (l *Locked) Hold(ctx context.Context, request LockRequest, do func(context.Context) error) error {
	work := func(ctx context.Context) error {
		if err := l.State.Unchanged(); err != nil {
			return err
		}
		return do(ctx)
	}
	pool := host.NewPool(request.Hosts, l.Login) // These connections must live as long as the lock.
	if l.pools = append(l.pools, pool); l.held == nil {
		defer l.closePools()
	}
	hosts, err := ControlPlanes(pool, request.Hosts)
	switch {
	case err != nil:
		return err
	case len(hosts) == 0:
		return work(ctx)
	case l.held != nil:
		if err := l.held.Extend(ctx, hosts); err != nil {
			return err
		}
		return work(ctx)
	}
	options := lock.Options{Need: request.Need, Notice: l.Notice}
	l.shareProgress(&options)
	if slices.ContainsFunc(request.Hosts.ControlPlanes(), tunneled) {
		options.Reconnect = tunnelTimeout
	}
	ctx, held, err := lock.Take(ctx, hosts, l.holder(), options)
	if err != nil {
		return err
	}
	l.held = held
	l.announce(ctx, request.Hosts, options)
	defer func() {
		held.Release()
		l.held = nil // The journal's run may end later, and must not confirm a released lock.
	}()
	return l.blame(ctx, work(ctx))
}

// Held returns the cluster lock, or nil if no host is locked.
func (l *Locked) Held() *lock.Held { return l.held }

func (l *Locked) closePools() {
	for _, pool := range l.pools {
		_ = pool.Close()
	}
	l.pools = nil
}

// blame names the loss of the cluster lock as the cause of err, if the lock is lost.
func (l *Locked) blame(ctx context.Context, err error) error {
	if err != nil && l.held != nil {
		l.held.Confirm(ctx)
	}
	return lock.Blame(ctx, err)
}

// ControlPlanes returns the connections to the control planes, in the order of the inventory.
func ControlPlanes(pool *host.Pool, inv inventory.Inventory) ([]host.Host, error) {
	var out []host.Host
	for _, p := range inv.ControlPlanes() {
		h, err := pool.Get(p.Name)
		if err != nil {
			return nil, err
		}
		out = append(out, h)
	}
	return out, nil
}
