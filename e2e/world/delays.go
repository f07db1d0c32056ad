package world

import (
	"context"
	"time"
)

// SlowStopLabel marks a pod that uses all of its grace period.
const SlowStopLabel = "slow-stop"

// Delays make the world as slow as a real cluster. The zero value adds none.
type Delays struct {
	RoundTrip    time.Duration            // of each command, upload and HTTP request of a run
	Paths        map[string]time.Duration // added to the HTTP requests for a path
	KubeletStart time.Duration
	Boot         time.Duration // replaces the default
}

// delay waits for a round trip and some more time. The caller must not hold the world's lock.
func (s *Session) delay(ctx context.Context, more time.Duration) {
	if wait := s.Delays.RoundTrip + more; wait > 0 && !s.console {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// startTime returns how long a unit's process needs before it works.
func (w *World) startTime(unit string) time.Duration {
	if unit == kubelet {
		return max(w.Delays.KubeletStart, 2*w.Tick)
	}
	return 2 * w.Tick
}
