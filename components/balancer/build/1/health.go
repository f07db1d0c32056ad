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
	recent  window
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
	h.recent = h.recent.with(r)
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

// Shares of the window. A backend stalls from the first on, and is calm below the second.
const stallingShare, calmShare = 0.5, 0.1

// steady reports whether the backend has passed every check for the time of a probation, and is calm.
func (h *health) steady() bool {
	return h.ready && h.last.ended.Sub(h.changed) >= probation && h.recent.stalledShare() < calmShare
}

// replaces reports whether this backend has worked while another one has not for cutAfter. A slow backend passes its checks
// by chance, so it replaces one that accepts connections only if they have differed for a whole window.
func (h *health) replaces(other *health) bool {
	failed := other.last.ended
	if h.recent.slow() && other.last.verdict != unreachable && (!h.recent.flawless() || failed.Sub(other.changed) < windowLength) {
		return false
	}
	return other.passed == 0 && !other.broken.IsZero() && failed.Sub(other.broken) >= cutAfter &&
		h.ready && failed.Sub(h.changed) >= lead && failed.Sub(h.last.began) < checkTimeout
}

// outpaces reports whether this etcd member has been calm for a window in which another one has mostly stalled.
func (h *health) outpaces(other *health) bool {
	return h.clusterID != 0 && h.ready && h.last.ended.Sub(h.changed) >= windowLength && other.last.ended.Sub(h.last.began) < 2*checkTimeout &&
		h.recent.stalledShare() < calmShare && other.recent.stalledShare() >= stallingShare
}

// supersedes reports whether another etcd member belongs to a cluster that this one's has replaced. A restore gives etcd a new
// cluster ID and a higher revision.
func (h *health) supersedes(other *health) bool {
	return other.passed > 0 && h.clusterID != other.clusterID && h.revision > other.revision
}
