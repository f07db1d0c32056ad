package session

import (
	"context"

	"clusterctl/phases/storage/lock"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// presenceFile is a second lock on one control plane. It excludes no run, and only makes a command visible between its runs.
const presenceFile = "/run/clusterctl-command.lock"

// presence is a command's lock of presenceFile.
type presence struct {
	pool *host.Pool
	held *lock.Held // nil until a run has taken the cluster lock
}

// StayVisible returns a session that Watch and Pause also find between its runs, from the first of them until end is called.
func (s Session) StayVisible() (visible Session, end func()) {
	p := new(presence)
	s.presence = p
	return s, func() {
		if p.held != nil {
			p.held.Release()
			_ = p.pool.Close()
		}
	}
}

// announce takes the lock of presenceFile if the session asks for it. After a failure, the next run tries again.
func (l *Locked) announce(ctx context.Context, inv inventory.Inventory, options lock.Options) {
	p := l.presence
	if p == nil || p.held != nil || len(l.held.Hosts()) == 0 {
		return
	}
	options.File, options.Need = presenceFile, 1
	p.pool = host.NewPool(inv, l.Login)
	h, err := p.pool.Get(l.held.Hosts()[0])
	if err == nil {
		_, p.held, err = lock.Take(ctx, []host.Host{h}, l.holder(), options)
	}
	if err != nil {
		_ = p.pool.Close()
		l.Log.Warn("announce the command", "error", err)
	}
}
