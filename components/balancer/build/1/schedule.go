package main

import (
	"context"
	"slices"
	"sync"
	"time"
)

// pace has the pauses between the checks of a backend that has connections, and of one that has none.
type pace struct{ inUse, unused time.Duration }

var (
	// Every node checks the API servers, so their load grows with the cluster. A rolling restart does not depend on this
	// pace: a server that stops sends its clients away, and each new connection waits for a check.
	apiServerPace = pace{inUse: 3 * time.Second, unused: time.Minute}
	etcdPace      = pace{inUse: 500 * time.Millisecond, unused: 2 * time.Second}
)

const (
	// quickPause separates checks for quickPeriod after a change. A result of that age also serves a new connection.
	quickPause  = 250 * time.Millisecond
	quickPeriod = 5 * time.Second
	// refreshTimeout is how long a new connection waits for a check.
	refreshTimeout = time.Second
)

// watch checks one member until ctx ends.
func (b *balancer) watch(ctx context.Context, m *member, c *checker, every pace) {
	defer c.client.CloseIdleConnections()
	for {
		r := c.check(ctx, m.Address)
		if ctx.Err() != nil {
			return
		}
		if b.pool.record(m, r) {
			b.log.Info("Backend changed", "backend", m.Name, "ready", r.verdict == ready, "err", r.err)
		}
		for due := false; !due; {
			select {
			case now := <-time.After(quickPause):
				due = now.Sub(r.ended) >= b.pool.pause(m, every, now)
			case <-m.wake:
				due = true
			case <-ctx.Done():
				return
			}
		}
	}
}

// pause returns how long after its last check a member is due for the next one.
func (p *pool) pause(m *member, every pace, now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	stranded := func(o *member) bool { return len(o.conns) > 0 && !o.broken.IsZero() } // Its clients need another backend.
	switch {
	case !m.ready && m.passed > 0:
		return quickPause
	case len(p.members) == 1: // No result would change where a client goes.
		return every.unused
	case slices.ContainsFunc(p.members, func(o *member) bool { return stranded(o) && now.Sub(o.changed) < quickPeriod }):
		return quickPause
	case len(m.conns) > 0 || !m.ready || slices.ContainsFunc(p.members, stranded):
		return every.inUse
	}
	return every.unused
}

// choose returns the candidates for a new connection. The first one has just passed a check, if any backend does.
func (p *pool) choose() []*member {
	if list := p.candidates(); len(p.current()) == 1 || len(list) > 0 && p.passes(list[0]) && p.refresh(list[0]) {
		return list
	}
	var checks sync.WaitGroup
	for _, m := range p.current() {
		checks.Go(func() { p.refresh(m) })
	}
	checks.Wait()
	list := p.candidates()
	p.mu.Lock()
	defer p.mu.Unlock()
	responded := func(m *member) bool { return m.passed > 0 && time.Since(m.last.ended) < 2*refreshTimeout }
	slices.SortStableFunc(list, func(a, b *member) int { return trueFirst(responded(a), responded(b)) })
	return list
}

func (p *pool) passes(m *member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.passed > 0
}

// refresh checks a member unless its last result is recent, and reports whether it has passed in time.
func (p *pool) refresh(m *member) bool {
	p.mu.Lock()
	recent, checked := time.Since(m.last.ended) < quickPause, m.checked
	p.mu.Unlock()
	if !recent {
		select {
		case m.wake <- struct{}{}:
		default:
		}
		select {
		case <-checked:
		case <-time.After(refreshTimeout):
			return false
		}
	}
	return p.passes(m)
}
