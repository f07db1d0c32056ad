package remedy

import (
	"errors"
	"fmt"
)

// RefusedError reports that the spec or the command line asks for something that clusterctl will not do.
type RefusedError struct{ Reasons Problems }

// Refuse returns a *RefusedError with one reason, formatted as fmt.Sprintf does.
func Refuse(format string, args ...any) error {
	return &RefusedError{Reasons: Problems{Problemf(format, args...)}}
}

// Error returns one line for each reason.
func (e *RefusedError) Error() string { return e.Reasons.Error() }

// Explain returns the reasons.
func (e *RefusedError) Explain() Problems { return e.Reasons }

// ExitCode returns the exit code for an invalid spec or command line.
func (e *RefusedError) ExitCode() int { return 3 }

// AfterChange turns a refusal into a failure that begins with what the command has already done, because a refusal
// suggests that nothing has changed. It returns any other error as it is.
func AfterChange(done string, err error) error {
	if !errors.As(err, new(*RefusedError)) {
		return err
	}
	return fmt.Errorf("%s; %w", done, Explain(err))
}
