package main

import (
	"cmp"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
)

// member is a backend with what is known of it. The pool's lock guards it.
type member struct {
	backend
	health
	lot   int // orders equal backends. It is random, so the nodes spread their load, and each checks only one backend often.
	conns map[*link]struct{}

	avoided bool // see pool.avoid

	wake    chan struct{} // requests a check
	checked chan struct{} // closed and replaced after each check
}

// link is a client's connection and its connection to a backend.
type link struct {
	client, server net.Conn
	cut            bool
}

// pool knows the backends, their state and their open connections. Safe for
// concurrent use.
type pool struct {
	mu      sync.Mutex
	members []*member
	onCut   func(backend, why string, connections int) // may be nil
}

// set replaces the backends. A backend that stays (same name and address)
// keeps its state and connections; those of a removed one are cut.
func (p *pool) set(backends []backend) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.members
	p.members = nil
	for _, b := range backends {
		m := &member{backend: b, lot: rand.Int(), conns: map[*link]struct{}{}, wake: make(chan struct{}, 1), checked: make(chan struct{})}
		if i := slices.IndexFunc(old, func(o *member) bool { return o.Name == b.Name && o.Address == b.Address }); i >= 0 {
			m = old[i]
			m.Prefer = b.Prefer
			old = slices.Delete(old, i, i+1)
		}
		p.members = append(p.members, m)
	}
	for _, m := range old {
		m.cutAll()
	}
}

// candidates gives the members to try for a new connection, best first. Those that fail their checks come last, so that a
// cluster can come up before anything is ready. Of these, those come first that were ready: on a busy machine a check of
// theirs may have been late, while an API server that still starts knows no roles and forbids everything.
func (p *pool) candidates() []*member {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(p.members), p.fenced)
	slices.SortFunc(list, func(a, b *member) int {
		return cmp.Or(trueFirst(a.passed > 0, b.passed > 0), trueFirst(a.passed > 0 && a.broken.IsZero(), b.passed > 0 && b.broken.IsZero()), trueFirst(!a.evicted, !b.evicted),
			trueFirst(!a.avoided, !b.avoided), trueFirst(a.started || a.passed > 0, b.started || b.passed > 0), trueFirst(a.Prefer, b.Prefer), cmp.Compare(a.lot, b.lot))
	})
	return list
}

// fenced reports whether an etcd member gets no clients, because it has missed a restore. If this host's own member has,
// the host is no longer part of the cluster, and all members are fenced. The caller holds the lock.
func (p *pool) fenced(m *member) bool {
	return slices.ContainsFunc(p.members, func(old *member) bool {
		return (old == m || old.Prefer) && slices.ContainsFunc(p.members, func(o *member) bool { return o.supersedes(&old.health) })
	})
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// attach records an open link. It says false when the member has left the
// pool meanwhile: the caller then closes the link.
func (p *pool) attach(m *member, l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.members, m) {
		return false
	}
	m.conns[l] = struct{}{}
	return true
}

func (p *pool) detach(m *member, l *link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(m.conns, l)
}

// record takes a check's result and reports whether the member's readiness changed. It cuts the connections of the
// members that cannot serve, but only if another one can.
func (p *pool) record(m *member, r result) (changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	was := m.ready
	m.health.record(r)
	close(m.checked)
	m.checked = make(chan struct{})
	for _, bad := range p.members {
		if why := p.unfit(bad); why != "" {
			bad.evicted = true
			if cut := bad.cutAll(); cut > 0 && p.onCut != nil {
				p.onCut(bad.Name, why, cut)
			}
		}
	}
	return m.ready != was
}

// unfit returns why a member must lose its connections, or "". The caller holds the lock.
func (p *pool) unfit(m *member) string {
	switch {
	case len(m.conns) == 0:
	case p.fenced(m):
		return "it has missed a restore"
	case slices.ContainsFunc(p.members, func(o *member) bool { return o.replaces(&m.health) }):
		return "it fails its checks, and another backend passes them"
	case slices.ContainsFunc(p.members, func(o *member) bool { return !o.avoided && o.outpaces(&m.health) }):
		return "it stalls most of the time, and another member does not"
	}
	return ""
}

// cutAll closes both ends of every link; the caller holds the lock. The links
// leave the member when their copying ends. It returns how many were open.
func (m *member) cutAll() (open int) {
	for l := range m.conns {
		if !l.cut {
			open++
		}
		l.close()
	}
	return open
}

func (l *link) close() {
	if !l.cut {
		l.cut = true
		l.client.Close()
		l.server.Close()
	}
}

// cut closes all open links and empties the pool: what is dialled after it
// cannot be attached.
func (p *pool) cut() { p.set(nil) }

// current gives the members of now.
func (p *pool) current() []*member {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.members)
}

// status is one row of the status page.
type status struct {
	Name        string `json:"name"`
	Address     string `json:"address"`
	Prefer      bool   `json:"prefer"`
	Ready       bool   `json:"ready"`
	Connections int    `json:"connections"`
	Error       string `json:"error,omitempty"` // of the last check
}

func (p *pool) table() []status {
	p.mu.Lock()
	defer p.mu.Unlock()
	rows := []status{}
	for _, m := range p.members {
		row := status{m.Name, m.Address, m.Prefer, m.ready, len(m.conns), ""}
		if m.last.err != nil {
			row.Error = m.last.err.Error()
		}
		rows = append(rows, row)
	}
	return rows
}
