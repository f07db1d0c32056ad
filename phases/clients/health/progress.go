package health

import (
	"context"
	"errors"
	"time"

	"clusterctl/provision/timescale"
)

// maxBusyExtensions bounds the wait for a busy process, which may be in an endless loop.
const maxBusyExtensions = 4

type remainingError struct {
	error
	steps int
}

func (e remainingError) Unwrap() error { return e.error }

// Remaining adds the number of outstanding steps to a check's error. Each new minimum restarts the condition's timeout.
func Remaining(steps int, err error) error {
	return remainingError{err, steps}
}

// progress tracks whether a condition that does not hold is getting closer.
type progress struct {
	fewest     *int // outstanding steps; nil until a check reports them
	extensions int
}

// extend returns the deadline after a check that failed with err.
func (p *progress) extend(ctx context.Context, c Condition, err error, deadline time.Time) time.Time {
	if p.advanced(err) || time.Now().After(deadline) && p.busy(ctx, c) {
		return time.Now().Add(timescale.Of(ctx, c.Timeout))
	}
	return deadline
}

func (p *progress) advanced(err error) bool {
	remaining, ok := errors.AsType[remainingError](err)
	first := p.fewest == nil
	if !ok || !first && remaining.steps >= *p.fewest {
		return false
	}
	p.fewest = &remaining.steps
	return !first
}

func (p *progress) busy(ctx context.Context, c Condition) bool {
	if c.Busy == nil || p.extensions == maxBusyExtensions {
		return false
	}
	p.extensions++
	ctx, cancel := timescale.WithTimeout(ctx, limit)
	defer cancel()
	return c.Busy(ctx)
}
