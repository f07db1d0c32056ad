package finding

import (
	"errors"
	"fmt"
	"strings"

	"clusterctl/provision/remedy"
)

// Exit codes of the CLI.
const (
	exitFailed      = 1
	exitUnreachable = 4
	exitStale       = 5
)

// Verdict returns nil if no finding blocks. Refusals are returned as a *remedy.RefusedError and other errors as an *Error.
// A stale state is returned alone, because the other findings were derived from that state.
func Verdict(findings []Finding) error {
	var refusals remedy.Problems
	var stale, failed []Finding
	for _, f := range findings {
		switch {
		case !f.Blocks():
		case f.Check == StaleState:
			stale = append(stale, f)
		case f.IsRefusal():
			refusals = append(refusals, remedy.Problem{Context: f.Host + ": ", Cause: f.Statement(), Steps: f.Remedy})
		default:
			failed = append(failed, f)
		}
	}
	if len(stale) > 0 {
		return &Error{stale}
	}
	var errs []error
	if len(refusals) > 0 {
		errs = append(errs, &remedy.RefusedError{Reasons: refusals})
	}
	if len(failed) > 0 {
		errs = append(errs, &Error{failed})
	}
	return errors.Join(errs...)
}

// Error reports that checks failed.
type Error struct{ Findings []Finding }

// Error returns one line for each finding that blocks.
func (e *Error) Error() string { return e.Explain().Error() }

// Explain returns a problem for each finding that blocks.
func (e *Error) Explain() (out remedy.Problems) {
	for _, f := range e.Findings {
		if !f.Blocks() {
			continue
		}
		where := ""
		if f.Host != "" {
			where = " on " + f.Host
		}
		p := f.Problem()
		p.Cause = fmt.Sprintf("the %q check failed%s: %s", f.Check, where, strings.Join(strings.Fields(p.Cause), " "))
		out = append(out, p)
	}
	return out
}

// ExitCode returns 5 for a stale state, 4 if the only problem is access to hosts, and 1 otherwise.
func (e *Error) ExitCode() int {
	code := exitUnreachable
	for _, f := range e.Findings {
		switch {
		case !f.Blocks(), f.Check == Reachable, f.Check == Privilege:
		case f.Check == StaleState:
			return exitStale
		default:
			code = exitFailed
		}
	}
	return code
}
