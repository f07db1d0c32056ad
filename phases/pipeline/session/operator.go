package session

import (
	"context"
	"errors"
	"time"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// Operator is the user who has started a command.
type Operator interface {
	// ShowPlan shows what is about to be done.
	ShowPlan(Plan) error
	// ShowFindings shows what the checks have found. The list may be empty.
	ShowFindings([]finding.Finding) error
	// Confirm returns nil if the answer to the question is yes.
	Confirm(ctx context.Context, question string) error
	// ConfirmName is Confirm for a change that cannot be undone. The answer must be the cluster's name.
	ConfirmName(ctx context.Context, question, name string) error
	// Choose returns the index of the chosen answer, or ErrCannotAsk. There is no default.
	Choose(ctx context.Context, question string, answers []string) (int, error)
	// Progress shows events until stop is called. It is safe to call stop more than once.
	Progress() (to event.Sink, stop func())
}

// ErrCannotAsk reports that no operator can answer a question.
var ErrCannotAsk = errors.New("no terminal is available")

// Screen shows the progress of a command. Emit is safe for concurrent use, but not during Aside.
type Screen struct {
	operator Operator
	to       event.Sink
	stop     func()
	report   *Report
}

// OpenScreen starts to show progress. The caller must close the screen.
func (s Session) OpenScreen() *Screen {
	to, stop := s.Operator.Progress()
	return &Screen{s.Operator, to, stop, s.Report}
}

// Emit shows an event.
func (s *Screen) Emit(e event.Event) {
	s.report.observe(e)
	s.to.Emit(e)
}

// Close ends the display.
func (s *Screen) Close() { s.stop() }

// Aside suspends the display while do uses the terminal.
func (s *Screen) Aside(do func() error) error {
	s.stop()
	err := do()
	s.to, s.stop = s.operator.Progress()
	return err
}

// Note shows a line about the whole cluster.
func (s *Screen) Note(phase, text string) {
	s.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: phase, Text: text})
}

// Warn shows a warning about the whole cluster. The cause may be nil.
func (s *Screen) Warn(phase, text string, cause error) { s.WarnOn("", phase, text, cause) }

// Advise shows a problem as a warning.
func (s *Screen) Advise(phase string, p remedy.Problem) { s.Emit(event.About(event.Warning, phase, p)) }

// WarnOn is Warn for one host.
func (s *Screen) WarnOn(host, phase, text string, cause error) {
	s.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Host: host, Text: text, Err: cause})
}

// Phase shows do as a phase that is not in the runbook.
func (s *Screen) Phase(name, text string, do func() error) error {
	began := time.Now()
	s.Emit(event.Event{Time: began, Kind: event.PhaseStart, Phase: name, Text: text})
	err := do()
	s.Emit(event.Event{Time: time.Now(), Kind: event.PhaseEnd, Phase: name, Took: time.Since(began), Err: err})
	return err
}

// Warnf prints a warning while no screen is open.
func (s Session) Warnf(phase, format string, args ...any) {
	s.Advise(phase, remedy.Problemf(format, args...))
}

// Advise prints a problem as a warning while no screen is open.
func (s Session) Advise(phase string, p remedy.Problem) {
	screen := s.OpenScreen()
	defer screen.Close()
	screen.Advise(phase, p)
}
