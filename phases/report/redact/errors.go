package redact

import (
	"strings"

	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// Output is the output of a user's command as part of an error. It is printed, but never stored: the command may have
// secrets that no filter knows.
type Output string

func (o Output) Error() string { return string(o) }

// Error returns err with its text passed through Message.
func (f *Filter) Error(err error) error {
	if err == nil {
		return nil
	}
	return remedy.Reword(err, remedy.Explain(err).Map(f.Message))
}

// Stored returns err as it may be kept for good: without any Output, and passed through Text.
func (f *Filter) Stored(err error) error {
	if err == nil {
		return nil
	}
	var lines []string
	for _, p := range remedy.Explain(err) { // Readers of the journal take the first line as the cause.
		if lines = append(lines, p.Statement()); len(p.Steps) > 0 {
			lines = append(lines, p.Steps.String())
		}
	}
	return remedy.Reword(err, remedy.Notes(f.Text(withoutOutput(strings.Join(lines, "\n"), err))))
}

func withoutOutput(text string, err error) string {
	switch err := err.(type) {
	case Output:
		return strings.ReplaceAll(text, "\n"+string(err), " (not stored)")
	case interface{ Unwrap() error }:
		return withoutOutput(text, err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, cause := range err.Unwrap() {
			text = withoutOutput(text, cause)
		}
	}
	return text
}

// Events returns a sink that filters the text and the error of each event.
func (f *Filter) Events(to event.Sink) event.Sink {
	return event.Func(func(e event.Event) {
		e.Text, e.Steps, e.Err = f.Message(e.Text), e.Steps.Map(f.Message), f.Error(e.Err)
		to.Emit(e)
	})
}
