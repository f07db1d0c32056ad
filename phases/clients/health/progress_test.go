package health

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/provision/event"
)

func TestProgressExtendsTheTimeout(t *testing.T) {
	pending := errors.New("pending")
	for name, tt := range map[string]struct {
		remaining      []int // for each minute; the last value repeats
		busyFor, until time.Duration
		want           error
	}{
		"advancing":    {remaining: []int{5, 4, 3, 2, 1, 0}, until: 5 * time.Minute},
		"stalled":      {remaining: []int{5, 4, 3}, until: 4 * time.Minute, want: pending},
		"flapping":     {remaining: []int{2, 1, 2, 1, 2, 1}, until: 3 * time.Minute, want: pending},
		"busy":         {remaining: []int{1, 1, 1, 1, 1, 0}, busyFor: time.Hour, until: 5 * time.Minute},
		"busy, idle":   {remaining: []int{1}, busyFor: 3 * time.Minute, until: 4 * time.Minute, want: pending},
		"endless loop": {remaining: []int{1}, busyFor: time.Hour, until: 10 * time.Minute, want: pending},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := Wait(t.Context(), []Condition{{
				Timeout: 2 * time.Minute,
				Busy:    func(context.Context) bool { return time.Since(began) < tt.busyFor },
				Check: func(context.Context) error {
					if steps := tt.remaining[min(int(time.Since(began).Minutes()), len(tt.remaining)-1)]; steps > 0 {
						return Remaining(steps, pending)
					}
					return nil
				},
			}}, "ready", event.Discard)
			if waited := time.Since(began).Truncate(4 * time.Second); !errors.Is(err, tt.want) || waited != tt.until {
				t.Errorf("%s: %v after %s, want %v after %s", name, err, waited, tt.want, tt.until)
			}
		})
	}
}
