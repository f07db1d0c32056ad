package lock

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"clusterctl/provision/host"
)

// suspend reports, after a pause, whether a session that has ended should be resumed.
func (h *hold) suspend(ctx context.Context, released <-chan struct{}) bool {
	if !host.IsTransport(h.err) || !bytes.HasPrefix(h.said.first(), []byte("locked\n")) {
		return false
	}
	h.suspended.Store(true)
	select {
	case <-released:
	case <-ctx.Done():
	case <-time.After(time.Second):
		return true
	}
	return false
}

// Write takes the session's output. A resumed session prints nothing until it holds the lock.
func (h *hold) Write(p []byte) (int, error) {
	h.suspended.Store(false)
	for line := range strings.Lines(string(p)) {
		if note, asked := strings.CutPrefix(line, "pause "); asked {
			h.pause(strings.TrimSpace(note))
		}
	}
	return h.said.Write(p)
}

// Await delays a change while the lock is being resumed. It returns an error if the lock is lost. h may be nil.
func (h *Held) Await(ctx context.Context) error {
	if h == nil || !slices.ContainsFunc(h.holds, func(one *hold) bool { return one.suspended.Load() }) {
		return nil
	}
	h.Confirm(ctx)
	return context.Cause(ctx)
}
