package remedy

import (
	"errors"
	"fmt"
	"strings"
)

// RefusedError reports that the spec or the command line asks for something that clusterctl will not do.
type RefusedError struct{ Reasons []string }

// Refuse returns a *RefusedError with one reason, formatted as fmt.Sprintf does.
func Refuse(format string, args ...any) error {
	return &RefusedError{Reasons: []string{fmt.Sprintf(format, args...)}}
}

// Error returns one line for each reason.
func (e *RefusedError) Error() string { return strings.Join(e.Reasons, "\n") }

// ExitCode returns the exit code for an invalid spec or command line.
func (e *RefusedError) ExitCode() int { return 3 }

// AfterChange turns a refusal into a failure that begins with what the command has already done, because a refusal
// suggests that nothing has changed. It returns any other error as it is.
func AfterChange(done string, err error) error {
	if !errors.As(err, new(*RefusedError)) {
		return err
	}
	return errors.New(done + "; " + err.Error())
}
