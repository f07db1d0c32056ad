package view

import (
	"fmt"
	"strings"
	"time"

	"clusterctl/phases/diagnostics/triage"
	"clusterctl/provision/remedy"
)

// Triage is how far the way to a workload is open.
type Triage struct {
	At      time.Time     `json:"time"` // when it was looked at
	Cluster string        `json:"cluster"`
	Target  string        `json:"target"` // KIND/NAMESPACE/NAME
	Steps   []triage.Step `json:"steps"`  // in the order in which each needs the one before it
	// Component is the part of the cluster at fault; empty where everything answers.
	Component string       `json:"component"`
	Remedy    remedy.Steps `json:"remedy,omitempty"`
}

// Triage writes t: a line for each step and what to do about the first fault, or the fields of [Triage].
func (o Output) Triage(t Triage) error {
	return o.write(t, func() string { return o.triageText(t) })
}

func (o Output) triageText(t Triage) string {
	paint := palette(o.Color)
	colors := map[triage.Result]func(string) string{"ok": paint.green, "fault": paint.red}
	var b strings.Builder
	b.WriteString(paint.bold("Cluster "+oneLine(t.Cluster)+": "+oneLine(t.Target)) + "\n\n")
	b.WriteString(paint.bold(fmt.Sprintf("%-13s%-12s%s", "RESULT", "CHECK", "DETAILS")) + "\n")
	for _, s := range t.Steps {
		line := strings.TrimRight(o.paragraph(fmt.Sprintf("%-13s%-12s", s.Result, s.Name), s.Seen), " \n") + "\n"
		if color := colors[s.Result]; color != nil {
			line = color(string(s.Result)) + line[len(s.Result):]
		}
		b.WriteString(line)
	}
	if t.Component == "" {
		return b.String() + "\nAll checks passed.\n"
	}
	fmt.Fprintf(&b, "\nWhere it fails: %s\n", paint.bold(oneLine(t.Component)))
	return b.String() + o.steps("  -> ", t.Remedy)
}
