package view

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/diagnostics/advice"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// screenLines is the length that a report with errors aims for. The command's error is the thirtieth line.
const screenLines = 29

// mostChangeLines limits the differences of one host in a report that is too long.
const mostChangeLines = 10

// causesText returns a report with one entry for each cause, followed by the next steps. If it is too long, it leaves out
// what the steps repeat, and then the warnings and the further causes of the same check.
func (o Output) causesText(c Checkup) string {
	if text := o.listCauses(c, false); strings.Count(text, "\n") <= screenLines {
		return text
	}
	return o.listCauses(c, true)
}

func (o Output) listCauses(c Checkup, short bool) string {
	text, steps := palette(o.Color).bold("Cluster "+oneLine(c.Cluster))+"\n", o.nextSteps(c.NextSteps)
	const footerLines = 2
	entries, listed, hidden := make([]string, len(c.Causes)), map[string]bool{}, 0
	for _, optional := range []bool{false, true} { // The first error of each check is always listed.
		for i, cause := range c.Causes {
			f, entry := c.Findings[cause.Findings[0]], o.causeText(c.Findings, cause, short && cause.HasStep)
			if f.Check == finding.Changes && short {
				entry = firstLines(entry, min(mostChangeLines, screenLines-footerLines-strings.Count(text+strings.Join(entries, "")+steps, "\n")))
			}
			required := !short || i == 0 || f.Severity == "error" && !listed[f.Check] || f.Check == finding.Changes && !listed[f.Check] && entry != ""
			switch {
			case entries[i] != "":
			case required, optional && entry != "" && strings.Count(text+strings.Join(entries, "")+entry+steps, "\n")+footerLines <= screenLines:
				entries[i], listed[f.Check] = entry, true
			case optional:
				hidden += len(cause.Findings) + len(cause.Effects)
			}
		}
	}
	text += strings.Join(entries, "")
	if hidden > 0 {
		text += fmt.Sprintf("%s did not fit.\n", plural(hidden, "more finding"))
	}
	if short || slices.ContainsFunc(c.Causes, func(c advice.Cause) bool { return len(c.Effects) > 0 || len(c.Findings) > 1 }) {
		var hint = remedy.Do("To list every finding").Run("clusterctl", "doctor", "SPEC", "--all")
		text += palette(o.Color).faint(hint.ForSpec(o.Spec).String()) + "\n"
	}
	return text + steps
}

// firstLines shortens an entry of differences. It returns nothing if there is no room for the first difference.
func firstLines(entry string, room int) string {
	const headingLines = 2
	all := slices.Collect(strings.Lines(entry))
	switch {
	case len(all) <= room:
		return entry
	case room <= headingLines+1:
		return ""
	}
	return strings.Join(all[:room-1], "") + "  ...\n"
}

// causeText shows the first of a cause's findings, and counts its effects.
func (o Output) causeText(all []Finding, cause advice.Cause, withoutRemedy bool) string {
	f := all[cause.Findings[0]]
	if withoutRemedy {
		f.Remedy = nil
	}
	var hosts []string
	for _, i := range cause.Findings {
		hosts = append(hosts, all[i].Host)
	}
	if slices.ContainsFunc(cause.Findings, func(i int) bool { return all[i].Message != f.Message }) {
		f.Message = "for example on " + f.Host + ": " + f.Message
	}
	text := o.findingText(f, slices.Compact(hosts), f.Remedy)
	if len(cause.Effects) > 0 {
		text += o.paragraph("  ", palette(o.Color).faint(fmt.Sprintf("explains %s, such as: %s", plural(len(cause.Effects), "other finding"), clip(headline(all[cause.Effects[0]].Message)))))
	}
	return text
}

// mostSummaryRunes limits a text that only summarizes something else.
const mostSummaryRunes = 160

func clip(text string) string {
	if runes := []rune(oneLine(text)); len(runes) > mostSummaryRunes {
		return string(runes[:mostSummaryRunes]) + "..."
	}
	return oneLine(text)
}
