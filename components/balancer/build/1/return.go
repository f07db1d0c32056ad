package main

import (
	"net"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// idleAfter is how long a connection must have carried no data before it is assumed to have no open request.
const idleAfter = 1500 * time.Millisecond

// returnIdle closes the idle connections to other members once the preferred one is steady. An API server keeps its etcd
// connections for life, and would never return. A busy connection stays, because closing it would fail a request.
func (p *pool) returnIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.ContainsFunc(p.members, func(m *member) bool {
		return m.Prefer && !m.avoided && m.steady() && time.Since(m.last.ended) < idleAfter
	}) {
		return
	}
	for _, m := range p.members {
		for l := range m.conns {
			if !m.Prefer && m.ready && time.Since(m.last.ended) < idleAfter && idleTime(l.client) >= idleAfter {
				l.close()
			}
		}
	}
}

// idleTime returns the time since a TCP connection last carried data, or zero if that is unknown.
func idleTime(conn net.Conn) (idle time.Duration) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return 0
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // It fails only if the connection is closed.
			if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				idle = time.Duration(min(info.Last_data_recv, info.Last_data_sent)) * time.Millisecond
			}
		})
	}
	return idle
}
