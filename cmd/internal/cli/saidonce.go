package cli

import (
	"errors"
	"slices"
	"strings"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/finding"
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
	for _, f := range printed {
		if i := strings.Index(text, f.Host+" was skipped: "); i >= 0 && f.Check == finding.Reachable {
			rest := text[i+len(f.Host+" was skipped"):]
			if line, _, _ := strings.Cut(rest, "\n"); strings.Contains(line, f.Message) {
				text = text[:len(text)-len(rest)] + rest[len(line):]
			}
		}
	}
	return &shortenedError{err, text}
}
