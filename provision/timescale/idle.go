package timescale

import (
	"context"
	"fmt"
	"io"
	"time"
)

// WithIdleTimeout returns a context that ends when nothing has been written to progress for a scaled limit.
func WithIdleTimeout(ctx context.Context, limit time.Duration) (_ context.Context, progress io.Writer, stop func()) {
	limit = Of(ctx, limit)
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { cancel(fmt.Errorf("no data for %s: %w", limit, context.DeadlineExceeded)) })
	return ctx, watchdog{timer, limit}, func() {
		timer.Stop()
		cancel(nil)
	}
}

type watchdog struct {
	timer *time.Timer
	limit time.Duration
}

func (w watchdog) Write(p []byte) (int, error) {
	w.timer.Reset(w.limit)
	return len(p), nil
}
