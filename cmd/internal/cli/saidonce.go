package cli

import (
	"errors"
	"slices"
	"strings"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/report/finding"
)

// shortenedError has the exit code of the error that it wraps, and a shorter text.
type shortenedError struct {
	error
	text string
}

func (e *shortenedError) Error() string { return e.text }
func (e *shortenedError) Unwrap() error { return e.error }

// saidOnce removes from err the details of findings that were just printed. JSON keeps the whole error, because
// programs read each line separately.
func (o *clusterOptions) saidOnce(err error, printed []finding.Finding) error {
	if err == nil || o.format == view.JSON {
		return err
	}
	text := err.Error()
	if failed, ok := errors.AsType[*finding.Error](err); ok && !slices.ContainsFunc(failed.Findings, func(f finding.Finding) bool { return !slices.Contains(printed, f) }) {
		text = strings.Replace(text, failed.Error(), failed.Summary(), 1)
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		host, _, skipped := strings.Cut(line, " was skipped: ")
		if skipped && slices.ContainsFunc(printed, func(f finding.Finding) bool { return f.Host == host && f.Check == finding.Reachable }) {
			lines[i] = host + " was skipped (see above)"
		}
	}
	return &shortenedError{err, strings.Join(lines, "\n")}
}
