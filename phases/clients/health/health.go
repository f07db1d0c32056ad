// Package health is what must hold before the next phase: conditions that are asked again until
// they hold or their time is over, and that keep the last reason why they did not.
package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Condition is one thing that must hold.
type Condition struct {
	Name    string // for people: "kube-apiserver ready"
	Host    string // empty for the cluster as a whole
	Check   func(ctx context.Context) error
	Timeout time.Duration
	Every   time.Duration // between two questions; zero: 100 ms
	Steady  time.Duration // how long it must hold without a break; zero: once is enough
	// GiveUp tells why it is of no use to wait on, when the condition has not held for a while. May be nil.
	GiveUp func(ctx context.Context) error
	// Busy reports, when the timeout expires, whether the component is still working. If so, the timeout restarts. May be nil.
	Busy func(ctx context.Context) bool
	// Ignored tells, of an error, whether the condition counts no more: it is dropped then. May be nil.
	Ignored func(err error) bool
	// Explain says more when the time is over, such as a unit's last log lines. May be nil.
	Explain func(ctx context.Context) string
	// Remedy returns the steps for a condition that did not hold. May be nil.
	Remedy func(ctx context.Context) remedy.Steps
}

const (
	every = 100 * time.Millisecond // between two questions
	limit = 30 * time.Second       // of one question
	again = 10 * time.Second       // between two reports of the same reason
	doubt = 3 * time.Second        // between two questions whether waiting is of use
)

// Error says that a condition did not hold in time.
type Error struct {
	Condition Condition
	Waited    time.Duration
	Err       error
	GaveUp    bool // before the timeout, because the condition cannot hold any more
}

func (e *Error) Error() string {
	where := ""
	if e.Condition.Host != "" {
		where = e.Condition.Host + ": "
	}
	ended := "timed out"
	if e.GaveUp {
		ended = "gave up"
	}
	return fmt.Sprintf("%s%s after %s waiting for %q\nreason: %v", where, ended, e.Waited.Round(time.Second), e.Condition.Name, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }

// Final marks an error of a check that ends the wait immediately.
func Final(err error) error { return finalError{err} }

type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// Wait waits for all conditions at the same time and joins what went wrong.
func Wait(ctx context.Context, conditions []Condition, phase string, to event.Sink) error {
	return fanout.Each(ctx, 64, conditions, func(_ int, c Condition) error { return wait(ctx, c, phase, to) })
}

func wait(ctx context.Context, c Condition, phase string, to event.Sink) error {
	began := time.Now()
	deadline := began.Add(timescale.Of(ctx, c.Timeout))
	period := c.pause(nil, 0)
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	last, told, good, doubted := "", time.Time{}, time.Time{}, began
	var reason error
	var made progress
	for {
		err := check(ctx, c.Check, deadline)
		switch {
		case !errors.Is(err, context.DeadlineExceeded):
			reason = err
		case time.Now().After(deadline): // the last response says more than a check that timed out
			err = cmp.Or(reason, remedy.With(unanswered(err), remedy.Do("if the hosts are slow, raise spec.host.timeoutScale")))
		}
		if err == nil && good.IsZero() {
			good = time.Now()
		}
		if err == nil && time.Since(good) >= c.Steady {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil && c.Ignored != nil && c.Ignored(err) {
			return nil
		}
		if err != nil {
			good, deadline = time.Time{}, made.extend(ctx, c, err, deadline)
			if over := c.over(ctx, err, &doubted, deadline); over != nil {
				return &Error{Condition: c, Waited: time.Since(began), GaveUp: time.Now().Before(deadline), Err: explained(ctx, c, over)}
			}
			if text := err.Error(); text != last || time.Since(told) > again {
				last, told = text, time.Now()
				to.Emit(event.Event{Time: time.Now(), Kind: event.Wait, Phase: phase, Host: c.Host, Text: c.Name, Err: err})
			}
		}
		if pause := c.pause(err, min(time.Since(began), 5*time.Until(deadline))); pause != period {
			period = pause
			ticker.Reset(period)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ticker.C:
		}
	}
}

// pause returns the time between two checks. It grows while a condition fails, because the component that a run waits for
// needs the CPU. That prolongs a wait by at most a tenth.
func (c Condition) pause(failure error, waited time.Duration) time.Duration {
	if failure == nil {
		waited = 0
	}
	return max(cmp.Or(c.Every, every), min(waited/10, doubt).Truncate(every))
}

// unanswered explains a timeout that has no description of its own.
func unanswered(err error) error {
	if err.Error() != context.DeadlineExceeded.Error() {
		return err
	}
	return fmt.Errorf("no response: %w", err)
}

// over gives the reason to wait no longer for what did not hold because of err; nil to continue.
func (c Condition) over(ctx context.Context, err error, doubted *time.Time, deadline time.Time) error {
	if _, final := errors.AsType[finalError](err); final || time.Now().After(deadline) {
		return err
	}
	if c.GiveUp == nil || time.Since(*doubted) < doubt {
		return nil
	}
	*doubted = time.Now()
	if giveUp := check(ctx, c.GiveUp, deadline); giveUp != nil {
		return fmt.Errorf("%[2]w; %[1]w", giveUp, err)
	}
	return nil
}

// explained adds the details and the remedy of a condition to the reason why it did not hold.
func explained(ctx context.Context, c Condition, err error) error {
	ctx, cancel := timescale.WithTimeout(ctx, limit)
	defer cancel()
	if c.Explain != nil {
		if text := c.Explain(ctx); text != "" {
			err = fmt.Errorf("%w\n%s", err, text)
		}
	}
	if c.Remedy != nil {
		if steps := c.Remedy(ctx); len(steps) > 0 {
			err = remedy.With(err, steps)
		}
	}
	return err
}

func check(ctx context.Context, ask func(context.Context) error, deadline time.Time) error {
	end := time.Now().Add(timescale.Of(ctx, limit))
	if deadline.Before(end) {
		end = deadline.Add(time.Second)
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	return ask(ctx)
}
