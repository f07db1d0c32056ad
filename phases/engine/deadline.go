package engine

import (
	"fmt"
	"sync/atomic"
	"time"

	"clusterctl/provision/remedy"
)

// ExitDeadline is the exit code of a run that stopped at its deadline.
const ExitDeadline = 8

// Deadline is the time after which a run starts no further host. The zero value never passes.
type Deadline struct {
	time.Time
	Pause *atomic.Bool // ends the time at once when it is set; may be nil
}

// Check returns an error if the deadline has passed. next names what the run would have started.
func (d Deadline) Check(next string) error {
	if d.Pause != nil && d.Pause.Load() {
		return remedy.With(&DeadlineError{Next: next, Paused: true}, remedy.Do("run the same command again to continue"))
	}
	if d.IsZero() || time.Now().Before(d.Time) {
		return nil
	}
	return remedy.With(&DeadlineError{At: d.Time, Next: next}, remedy.Do("run the same command with a later deadline to continue"))
}

// DeadlineError says that a run has work left at its deadline.
type DeadlineError struct {
	At     time.Time
	Next   string
	Paused bool // an operator has stopped the run, and At is zero
}

func (e *DeadlineError) Error() string {
	if e.Paused {
		return fmt.Sprintf("an operator has paused the run, so %s was not started", e.Next)
	}
	return fmt.Sprintf("the deadline %s has passed, so %s was not started", e.At.UTC().Format(time.RFC3339), e.Next)
}

// ExitCode is the process's exit code for this error.
func (*DeadlineError) ExitCode() int { return ExitDeadline }
