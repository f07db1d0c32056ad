package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"clusterctl/provision"
)

// firstPlanText summarizes the steps that create a cluster, so that the plan fits one screen. It lists only the steps
// that change something that the hosts or the provider already have.
func (o Output) firstPlanText(provider []provision.Change, phases []PhasePlan) string {
	paint := palette(o.Color)
	type change struct{ line, host string }
	var existing []change
	created := map[[2]string]int{}
	for _, c := range provider {
		if c.Verb == Create {
			created[[2]string{oneLine(c.Kind), english.PluralWord(2, oneLine(c.Kind), "")}]++
		} else {
			existing = append(existing, change{line: stepLine(paint, Step{Verb: c.Verb, Kind: c.Kind, Title: c.Name, Why: c.Detail})})
		}
	}
	var names []string
	for _, phase := range phases {
		names = append(names, phase.Name)
		for _, h := range phase.Hosts {
			_, rest := addedSteps(h.Steps)
			for _, s := range rest {
				existing = append(existing, change{stepLine(paint, s), h.Host})
			}
		}
	}
	var b strings.Builder
	if len(created) > 0 {
		b.WriteString(o.paragraph(paint.bold("Provider:")+" ", "create "+countList(created)))
	}
	if len(names) > 0 {
		b.WriteString(o.paragraph(paint.bold("Phases:")+" ", strings.Join(names, ", ")))
	}
	groups := fold(existing, func(a, b change) bool { return a.line == b.line })
	for _, group := range groups[:min(len(groups), mostAdded)] {
		var hosts []string
		for _, c := range group {
			hosts = append(hosts, c.host)
		}
		b.WriteString("    " + group[0].line)
		switch hosts = slices.DeleteFunc(hosts, func(name string) bool { return name == "" }); {
		case len(hosts) > 2:
			b.WriteString(" on " + plural(len(hosts), "host"))
		case len(hosts) > 0:
			b.WriteString(" on " + hostNames(hosts))
		}
		b.WriteString("\n")
	}
	if more := len(groups) - mostAdded; more > 0 {
		fmt.Fprintf(&b, "    and %d more\n", more)
	}
	return b.String()
}
