package view

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

const (
	// heartbeatTime is the longest silence while a phase runs: CI systems end jobs that say
	// nothing, and people need to know what is being waited for.
	heartbeatTime = 10 * time.Second
	// notableTime is how long a step must take to get a line of its own.
	notableTime = 5 * time.Second
	// progressTime is the layout of the time that starts a line.
	progressTime = "15:04:05Z"
)

// plainProgress writes one line per start and end of a phase, per step that failed or took
// long, and per note and warning, and a heartbeat.
type plainProgress struct {
	w    io.Writer
	work work
}

func (p *plainProgress) event(e event.Event) {
	phase, started := p.work.apply(e)
	switch e.Kind {
	case event.PhaseStart:
		if e.Total == 0 {
			return // a phase with nothing to do is told of when it takes time
		}
		p.line(e.Time, e.Phase, "started, "+plural(e.Total, "step")+positionText(e.Position))
	case event.PhaseEnd:
		if phase.endedEmpty(e) {
			return
		}
		p.line(e.Time, e.Phase, phaseEndText(e, phase))
	case event.StepEnd:
		took := tookOf(e, started)
		switch {
		case e.Err != nil:
			p.line(e.Time, e.Phase, e.Host, e.Text, "error: "+stepFailure(e))
		case took >= notableTime:
			p.line(e.Time, e.Phase, e.Host, e.Text, "done in "+humanDuration(took))
		}
	case event.Note:
		p.message("", e)
	case event.Warning:
		p.message("warning: ", e)
	}
}

func (p *plainProgress) tick(now time.Time) {
	if p.work.transferring(now) {
		p.line(now, p.work.transfer.Text)
	}
	for _, phase := range p.work.phases {
		if now.Sub(phase.start) < time.Second {
			continue // its start has just been told
		}
		p.line(now, phase.name, heartbeat(phase, now))
	}
}

func (*plainProgress) close() {}

// line writes one line of the parts that are not empty. A message of several lines becomes one.
func (p *plainProgress) line(at time.Time, parts ...string) {
	for i, part := range parts {
		parts[i] = strings.ReplaceAll(strings.Join(lines(part), "; "), ":; ", ": ")
	}
	parts = slices.DeleteFunc(parts, func(s string) bool { return s == "" })
	_, _ = fmt.Fprintf(p.w, "%s %s\n", at.UTC().Format(progressTime), strings.Join(parts, ": ")) // see Progress on write errors
}

// message writes a note or a warning with each step on its own line.
func (p *plainProgress) message(label string, e event.Event) {
	stamp := e.Time.UTC().Format(progressTime) + " "
	problem := problemOf(e)
	_, _ = io.WriteString(p.w, Output{}.cause(stamp, label+problem.Cause)+Output{}.steps(blank(stamp), problem.Steps)) // see Progress on write errors
}

// heartbeat says what a phase waits for: its gates when there are such, else its steps.
func heartbeat(p *phaseWork, now time.Time) string {
	text := "running for " + wholeSeconds(now.Sub(p.start))
	if lines := p.rolloutLines(); lines != nil {
		text += ", " + strings.Join(lines, "; ")
	} else if p.total > 0 {
		text += fmt.Sprintf(", %d of %s done", p.done, plural(p.total, "step"))
	}
	var parts []string
	for _, same := range fold(p.freshWaits(now), func(a, b waitWork) bool { return a.text == b.text && a.reason() == b.reason() }) {
		parts = append(parts, waitText(same...))
	}
	for _, same := range fold(p.steps, func(a, b stepWork) bool { return a.text == b.text }) {
		hosts, oldest := []string{}, now
		for _, s := range same {
			hosts = append(hosts, s.host)
			if s.start.Before(oldest) {
				oldest = s.start
			}
		}
		parts = append(parts, fmt.Sprintf("in progress%s: %s (%s)", onHosts(hosts), same[0].text, wholeSeconds(now.Sub(oldest))))
	}
	const most = 3
	if len(parts) > most {
		parts = append(parts[:most-1], fmt.Sprintf("and %d more", len(parts)-most+1))
	}
	return strings.Join(append([]string{text}, parts...), "; ")
}

// waitText describes a condition that is unmet for the same reason on one or more hosts.
func waitText(same ...waitWork) string {
	var hosts []string
	for _, w := range same {
		hosts = append(hosts, w.host)
	}
	text := fmt.Sprintf("waiting for %q%s", same[0].text, onHosts(hosts))
	if reason := same[0].reason(); reason != "" {
		text += " (" + summary(reason) + ")"
	}
	return text
}

// summary returns the first of several errors, and counts the others.
func summary(reason string) string {
	all := lines(reason)
	if len(all) > 2 {
		return fmt.Sprintf("%s, and %d more lines", clip(all[0]), len(all)-1)
	}
	for i := range all {
		all[i] = clip(all[i])
	}
	return strings.Join(all, "\n")
}

// reason is the latest error of the condition, or "".
func (w waitWork) reason() string {
	if w.err == nil {
		return ""
	}
	return strings.TrimSpace(w.err.Error())
}

// onHosts is empty for work on the cluster as a whole.
func onHosts(hosts []string) string {
	if slices.Equal(hosts, []string{""}) {
		return ""
	}
	return " on " + hostNames(hosts)
}

func phaseEndText(e event.Event, p *phaseWork) string {
	took := humanDuration(tookOf(e, p.start))
	switch {
	case e.Err != nil && p.failed: // the step has told why
		return "stopped after " + took
	case e.Err != nil:
		return fmt.Sprintf("stopped after %s: %s", took, headline(remedy.Explain(e.Err)[0].Statement()))
	}
	if p.done == 0 {
		return "done in " + took
	}
	return fmt.Sprintf("done in %s, %s", took, plural(p.done, "step"))
}

// stepFailure is the headline of a step's error, without the host and the step, which the progress line already names.
func stepFailure(e event.Event) string {
	text := strings.TrimPrefix(headline(remedy.Explain(e.Err)[0].Statement()), e.Host+": ")
	return strings.TrimPrefix(text, "cannot "+e.Text+": ")
}

func tookOf(e event.Event, start time.Time) time.Duration {
	if e.Took > 0 {
		return e.Took
	}
	return e.Time.Sub(start)
}

// problemOf returns what a note or a warning says.
func problemOf(e event.Event) remedy.Problem {
	p := remedy.Explain(e.Err).Merge().With(e.Steps)
	if e.Text != "" && e.Err != nil {
		p.Cause = ": " + p.Cause
	}
	p.Cause = joinHost(e.Host, e.Text+p.Cause)
	return p
}

func joinHost(host, text string) string {
	if host == "" {
		return text
	}
	return host + ": " + text
}

// Kinds of lines beside those of events.
const (
	findingKind event.Kind = "finding" // a check on a host found something
	errorKind   event.Kind = "error"   // the command ended with an error; the last line
)

// ProgressLine is one event as JSON, one object a line. Fields without a value are omitted.
type ProgressLine struct {
	Schema string    `json:"schema"` // v1
	Time   time.Time `json:"time"`
	// phase-start, phase-end, step-start, step-end, wait, transfer, rollout, note, warning, finding or error
	Kind  event.Kind `json:"kind"`
	Phase string     `json:"phase,omitempty"`
	Host  string     `json:"host,omitempty"` // omitted for the cluster as a whole
	Text  string     `json:"text,omitempty"` // the step, condition or message, for people
	Total int        `json:"total,omitempty"`
	// TookSeconds is how long the phase or step took, on phase-end and step-end.
	TookSeconds float64 `json:"tookSeconds,omitempty"`
	// Error is what went wrong, or for a wait the last reason why the condition is not good.
	Error    string       `json:"error,omitempty"`
	Check    string       `json:"check,omitempty"`    // finding: the check's name
	Code     string       `json:"code,omitempty"`     // finding, error: the stable identifier
	Severity string       `json:"severity,omitempty"` // finding: error or warning
	Remedy   remedy.Steps `json:"remedy,omitempty"`   // finding, error: what to do next
	Steps    []RemedyStep `json:"steps,omitempty"`    // finding, note, warning, error: each step of the remedy
	ExitCode int          `json:"exitCode,omitempty"` // error: what the process ends with
	Cluster  string       `json:"cluster,omitempty"`  // when a command works on several

	Rollout  *event.Progress `json:"rollout,omitempty"`
	Position event.Position  `json:"position,omitzero"`
}

// FindingLines writes what checks found as lines of kind finding.
func FindingLines(w io.Writer, findings []Finding) {
	for _, f := range findings {
		writeLine(w, ProgressLine{Schema: schema, Time: time.Now().UTC(), Kind: findingKind, Host: f.Host, Text: f.Message, Check: f.Check, Code: f.Code, Severity: f.Severity, Remedy: f.Remedy, Steps: f.Steps})
	}
}

// ErrorLine writes why a command ended as a line of kind error.
func ErrorLine(w io.Writer, err error, hint remedy.Steps, code string, exit int) {
	steps := RemedySteps(remedy.Explain(err).Merge().With(hint).Steps)
	writeLine(w, ProgressLine{Schema: schema, Time: time.Now().UTC(), Kind: errorKind, Error: err.Error(), Remedy: hint, Steps: steps, Code: code, ExitCode: exit})
}

func writeLine(w io.Writer, line ProgressLine) {
	_ = json.NewEncoder(w).Encode(line) // see Progress on write errors
}

// jsonProgress writes ProgressLines.
type jsonProgress struct{ w io.Writer }

func (p jsonProgress) event(e event.Event) {
	line := ProgressLine{
		Schema: schema, Time: e.Time.UTC(), Kind: e.Kind, Phase: e.Phase, Host: e.Host,
		Text: e.Message(), Total: e.Total, TookSeconds: e.Took.Seconds(), Rollout: e.Progress, Position: e.Position,
	}
	if e.Err != nil {
		line.Error = e.Err.Error()
	}
	if e.Kind == event.Note || e.Kind == event.Warning {
		line.Steps = RemedySteps(problemOf(e).Steps)
	}
	writeLine(p.w, line)
}

func (jsonProgress) tick(time.Time) {}
func (jsonProgress) close()         {}
