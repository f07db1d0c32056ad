package engine

import (
	"fmt"
	"time"

	"clusterctl/provision/remedy"
)

// ExitDeadline is the exit code of a run that stopped at its deadline.
const ExitDeadline = 8

// Deadline is the time after which a run starts no further host. The zero value never passes.
type Deadline struct{ time.Time }

// Check returns an error if the deadline has passed. next names what the run would have started.
func (d Deadline) Check(next string) error {
	if d.IsZero() || time.Now().Before(d.Time) {
		return nil
	}
	return remedy.With(&DeadlineError{d.Time, next}, "run the same command with a later deadline to continue")
}

// DeadlineError says that a run has work left at its deadline.
type DeadlineError struct {
	At   time.Time
	Next string
}

func (e *DeadlineError) Error() string {
	return fmt.Sprintf("the deadline %s has passed, so %s was not started", e.At.UTC().Format(time.RFC3339), e.Next)
}

// ExitCode is the process's exit code for this error.
func (*DeadlineError) ExitCode() int { return ExitDeadline }
