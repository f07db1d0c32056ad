package session

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"clusterctl/phases/engine"
)

// pauseNote returns who asks for a pause, and why.
func (s Session) pauseNote(reason string) string {
	note := s.Holder.User + "@" + s.Holder.Machine
	if s.Origin != nil {
		note = s.Origin().Who()
	}
	if reason != "" {
		note += " (" + s.Filter.Message(reason) + ")"
	}
	return shortLine(note)
}

// shortLine makes text fit the cluster lock and the journal.
func shortLine(text string) string {
	return fmt.Sprintf("%.300s", strings.Join(strings.FieldsFunc(text, func(r rune) bool { return unicode.IsControl(r) || unicode.IsSpace(r) }), " "))
}

// pause makes the command start no further host.
func (r *Report) pause(note string) {
	r.update(func() { r.pausedBy = shortLine(note) })
	r.Pause.Store(true)
}

// explainPause adds who has paused the run to an error that the pause has caused.
func (r *Report) explainPause(err error) error {
	var by string
	r.update(func() { by = r.pausedBy })
	if stopped, ok := errors.AsType[*engine.DeadlineError](err); ok && stopped.Paused && by != "" {
		return fmt.Errorf("paused by %s: %w", by, err)
	}
	return err
}
