package view

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"clusterctl/phases/diagnostics/advice"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/model/pending"
	"clusterctl/provision/remedy"
)

// Finding is one result of a check on a host.
type Finding struct {
	Host     string       `json:"host"` // empty for the cluster as a whole
	Check    string       `json:"check"`
	Code     string       `json:"code,omitempty"` // stable identifier of the source
	Severity string       `json:"severity"`       // error or warning
	Message  string       `json:"message"`
	Remedy   remedy.Steps `json:"remedy,omitempty"`
	Steps    []RemedyStep `json:"steps,omitempty"`
}

// Findings writes what checks found. As text, findings that are the same on several hosts are
// shown once; JSON is {"schema":"v1","findings":[...]}, never folded.
func (o Output) Findings(findings []Finding) error {
	answer := struct {
		Findings []Finding `json:"findings"`
	}{findings}
	return o.write(answer, func() string { return o.findingsText(findings) })
}

// shortRemedy is the length up to which a repeated remedy is easier to read than a reference to it.
const shortRemedy = 40

var sameFix = remedy.Do("same fix as above")

func (o Output) findingsText(findings []Finding) string {
	if len(findings) == 0 {
		return "No findings.\n"
	}
	same := func(a, b Finding) bool {
		a.Host, b.Host = "", ""
		return reflect.DeepEqual(a, b)
	}
	var b strings.Builder
	var previous remedy.Steps
	for _, group := range fold(findings, same) {
		f := group[0]
		var hosts []string
		for _, g := range group {
			hosts = append(hosts, g.Host)
		}
		fix := f.Remedy
		if len(fix.String()) > shortRemedy && f.Remedy.Equal(previous) {
			fix = sameFix
		}
		previous = f.Remedy
		b.WriteString(o.findingText(f, hosts, fix))
	}
	return b.String()
}

func (o Output) findingText(f Finding, hosts []string, fix remedy.Steps) string {
	paint := palette(o.Color)
	severity := paint.yellow(oneLine(f.Severity))
	if f.Severity == "error" {
		severity = paint.red(f.Severity)
	}
	text := fmt.Sprintf("%s [%s] on %s\n", severity, paint.bold(oneLine(f.Check)), hostNames(hosts))
	return text + o.cause("  ", f.Message) + o.steps("  -> ", fix)
}

// paragraph is text behind first, wrapped to the width when that is known; the lines after the
// first are indented as much.
func (o Output) paragraph(first, text string) string {
	indent := strings.Repeat(" ", ansi.StringWidth(first))
	wrapped := lines(text)
	if o.Width > len(indent)+narrowest {
		wrapped = lines(ansi.Wrap(strings.Join(wrapped, "\n"), o.Width-len(indent), " "))
	}
	return first + strings.Join(wrapped, "\n"+indent) + "\n"
}

// Error tells on w why a command ended, and hint, which may be empty, what to do next.
func Error(w io.Writer, err error, hint remedy.Steps) {
	paint := palette(wantsColor(w))
	label := paint.red("error:") + " "
	text := Output{}.problems(label, remedy.Explain(err)...) + Output{}.steps(blank(label), hint)
	_, _ = fmt.Fprint(w, text) // nowhere left to report that stderr is gone
}

// Checkup is all that was found about a cluster.
type Checkup struct {
	At      time.Time `json:"time"` // when it was looked at
	Cluster string    `json:"cluster"`
	// Unfinished lists the operations that have begun and not ended.
	Unfinished []pending.Operation `json:"unfinished,omitempty"`
	// UnattendedUntil is as in [Status].
	UnattendedUntil time.Time         `json:"unattendedUntil,omitzero"`
	Hosts           []HostClock       `json:"hosts"`
	Findings        []Finding         `json:"findings"`
	NextSteps       []advice.Step     `json:"nextSteps,omitempty"`
	Causes          []advice.Cause    `json:"causes,omitempty"`
	Untested        []status.Untested `json:"untested,omitempty"`
	All             bool              `json:"-"` // the text lists every finding, even if there are errors
}

// HostClock is how a host keeps time.
type HostClock struct {
	Name          string  `json:"name"`
	OffsetSeconds float64 `json:"offsetSeconds"` // the host's clock minus this machine's
	ErrorSeconds  float64 `json:"errorSeconds"`  // the offset may be wrong by as much in either direction
	TimeSync      string  `json:"timeSync"`      // yes, no, or machine: a container has its machine's clock
}

// Checkup writes c: a table of clocks and the findings, or the fields of [Checkup].
func (o Output) Checkup(c Checkup) error {
	return o.write(c, func() string { return o.checkupText(c) })
}

func (o Output) checkupText(c Checkup) string {
	if !c.All && len(c.Causes) > 0 && slices.ContainsFunc(c.Findings, func(f Finding) bool { return f.Severity == "error" }) {
		return o.causesText(c)
	}
	var rows [][]string
	for _, h := range c.Hosts {
		rows = append(rows, []string{h.Name, offsetCell(h), timeSyncCell(h)})
	}
	text := palette(o.Color).bold("Cluster "+oneLine(c.Cluster)) + "\n" + o.findingsText(c.Findings) + o.untested(c.Untested)
	if len(rows) > 0 {
		text += "\n" + o.table([]string{"HOST", "CLOCK", "TIME SYNC"}, rows)
	}
	return text + unattended(c.UnattendedUntil) + o.nextSteps(c.NextSteps)
}

func (o Output) nextSteps(steps []advice.Step) string {
	if len(steps) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\n" + palette(o.Color).bold("Next steps") + "\n")
	for i, s := range steps {
		shown := slices.Clone(s.Action)
		if len(s.Hosts) > 0 {
			shown = shown.After("[" + hostNames(s.Hosts) + "] ")
		}
		if s.DiscardsData {
			shown[len(shown)-1].Action += " (this step discards data, so read its plan)"
		}
		if len(s.Args) > 0 {
			shown = shown.Run(s.Args...)
		}
		b.WriteString(o.steps(fmt.Sprintf("%d. ", i+1), shown))
	}
	return b.String()
}

func timeSyncCell(h HostClock) string {
	if h.TimeSync == "machine" {
		return "n/a (container)"
	}
	return h.TimeSync
}

// offsetCell is the offset as far as it is sure: in step, or 1m30s ahead.
func offsetCell(h HostClock) string {
	seconds, word := h.OffsetSeconds, "ahead"
	if seconds < 0 {
		seconds, word = -seconds, "behind"
	}
	if seconds-h.ErrorSeconds < 0.05 {
		return "in sync"
	}
	return humanDuration(time.Duration(seconds*float64(time.Second))) + " " + word
}
