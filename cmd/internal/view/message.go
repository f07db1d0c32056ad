package view

import (
	"strings"

	"github.com/charmbracelet/x/ansi"

	"clusterctl/provision/remedy"
)

// detailMark starts each further line of a cause. Such lines can come from a host or a tenant, so they must not look like a step.
const detailMark = "| "

// headline returns a message without its details. Progress shows only this part of a failure, because the command ends
// with the whole error.
func headline(text string) string {
	return remedy.Problem{Cause: strings.Join(lines(text), "\n")}.Headline()
}

// problems lays out problems after the label, and indents the steps of each.
func (o Output) problems(label string, problems ...remedy.Problem) string {
	var b strings.Builder
	for _, p := range problems {
		b.WriteString(o.cause(label, p.Statement()))
		label = blank(label)
		b.WriteString(o.steps(label+"  ", p.Steps))
	}
	return b.String()
}

// cause lays out the first line of a text after the label, and marks the other lines as details.
func (o Output) cause(label, text string) string {
	var b strings.Builder
	details := blank(label) + detailMark
	for _, line := range lines(remedy.FillSpec(text, o.Spec)) {
		b.WriteString(o.paragraph(label, line))
		label = details
	}
	return b.String()
}

// steps lays out a remedy after the label. It never wraps a command, so that the command can be copied.
func (o Output) steps(label string, steps remedy.Steps) string {
	var b strings.Builder
	margin := blank(label)
	for _, step := range steps.ForSpec(o.Spec) {
		if len(step.Command) == 0 {
			b.WriteString(o.paragraph(label, oneLine(step.Action)))
		} else {
			b.WriteString(o.paragraph(label, oneLine(step.Action)+":") + margin + "  " + withoutWorkflowCommands(step.Command.String()) + "\n")
		}
		label = margin
	}
	return b.String()
}

// blank returns spaces that are as wide as the label.
func blank(label string) string { return strings.Repeat(" ", ansi.StringWidth(label)) }

// RemedyStep is one step of a remedy in JSON.
type RemedyStep struct {
	Action string   `json:"action"`
	Args   []string `json:"args,omitempty"` // the program and its arguments; omitted for a manual step
}

// RemedySteps returns the JSON form of a remedy.
func RemedySteps(steps remedy.Steps) (out []RemedyStep) {
	for _, step := range steps {
		out = append(out, RemedyStep{Action: step.Action, Args: step.Command})
	}
	return out
}
