package main

import "time"

const (
	rise = 2 // checks that must pass before a backend is ready again; one failed check ends it
	// cutAfter is how long a backend must be unable to serve before its clients are moved. It outlasts an etcd election.
	cutAfter = 3 * time.Second
	// lead is how long another backend must have worked while this one did not. After a common outage, all recover within it.
	lead = 500 * time.Millisecond
	// probation is how long a backend must pass its checks before it gets back the clients that it lost.
	probation = 30 * time.Second
)

// verdict is the outcome of one check.
type verdict int

const (
	ready       verdict = iota
	notReady            // the server is starting or stopping, and ends its connections itself
	stuck               // the server accepts connections, but cannot serve them
	unreachable         // no connection could be opened: refused, no route, or no answer
)

// result is one check.
type result struct {
	verdict
	err                 error
	began, ended        time.Time
	clusterID, revision uint64 // of an etcd member that has passed
}

// health is what the checks have shown of a backend.
type health struct {
	last    result
	ready   bool
	started bool // was ready since it was last out of reach: its caches are filled
	passed  int  // checks passed in a row
	evicted bool // its connections were cut, and its probation is not over

	changed time.Time // when the checks last began to pass or to fail
	broken  time.Time // since when it has not been able to serve; zero if it can

	clusterID, revision uint64 // from the last check that passed
}

func (h *health) record(r result) {
	if h.changed.IsZero() || (r.verdict == ready) != (h.passed > 0) {
		h.changed = r.ended
	}
	if h.last = r; r.verdict == ready {
		h.passed, h.clusterID, h.revision = h.passed+1, r.clusterID, r.revision
	} else {
		h.passed = 0
	}
	h.ready = h.passed >= rise
	h.started = h.ready || h.started && r.verdict != unreachable
	h.evicted = h.evicted && !h.steady()
	if h.ready || r.verdict == notReady {
		h.broken = time.Time{}
	} else if r.verdict != ready && h.broken.IsZero() {
		h.broken = r.began
	}
}

// steady reports whether the backend has passed every check for the time of a probation.
func (h *health) steady() bool { return h.ready && h.last.ended.Sub(h.changed) >= probation }

// replaces reports whether this backend has worked while another one has not for cutAfter.
func (h *health) replaces(other *health) bool {
	failed := other.last.ended
	return other.passed == 0 && !other.broken.IsZero() && failed.Sub(other.broken) >= cutAfter &&
		h.ready && failed.Sub(h.changed) >= lead && failed.Sub(h.last.began) < checkTimeout
}

// supersedes reports whether another etcd member belongs to a cluster that this one's has replaced. A restore gives etcd a new
// cluster ID and a higher revision.
func (h *health) supersedes(other *health) bool {
	return other.passed > 0 && h.clusterID != other.clusterID && h.revision > other.revision
}
