package remedy

import (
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
