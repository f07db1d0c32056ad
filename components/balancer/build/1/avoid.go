package main

import (
	"os"
	"slices"
	"time"
)

const (
	// avoidPath names the etcd member that is about to pause. "clusterctl etcd defrag" writes the file and deletes it.
	avoidPath = "/run/clusterctl-etcd-avoid"
	// avoidLimit is the age from which the file is ignored, because its writer may have been killed.
	avoidLimit = 11 * time.Minute
	// avoidGap is how long a connection must have carried no data before it is moved. A healthy member responds within it.
	avoidGap = 100 * time.Millisecond
)

// avoided returns the name in the file at path, or "".
func avoided(path string) string {
	if info, err := os.Stat(path); err != nil || time.Since(info.ModTime()) > avoidLimit {
		return ""
	}
	name, _ := os.ReadFile(path) // An unreadable file names no member.
	return string(name)
}

// avoid gives a member new clients only as a last resort. If another member is ready, it closes the member's connections
// between their requests. It reports whether connections remain. An empty name ends the avoidance.
func (p *pool) avoid(name string) (remain bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	replaced := slices.ContainsFunc(p.members, func(m *member) bool { return m.Name != name && m.ready && !p.fenced(m) })
	for _, m := range p.members {
		if m.avoided && m.Name != name {
			m.recent = nil // Its pause was planned, and must not cost it the clients that the next member loses.
		}
		if m.avoided = m.Name == name; !m.avoided || !replaced {
			continue
		}
		for l := range m.conns {
			if remain = true; idleTime(l.client) >= avoidGap {
				l.close()
			}
		}
	}
	return remain
}
