package view

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/components/resource"
)

func sameStep(a, b Step) bool {
	return a.Verb == b.Verb && a.Kind == b.Kind && a.Title == b.Title && a.Why == b.Why && slices.Equal(a.Changes, b.Changes)
}

// mostDifferences is how many differences of one step are listed, unless the plan is shown whole.
var mostDifferences = map[detail]int{counted: 12, grouped: 50}

// clipsChanges reports whether the default text omits differences of a phase.
func clipsChanges(phase PhasePlan) bool {
	return slices.ContainsFunc(phase.Hosts, func(h HostPlan) bool {
		return slices.ContainsFunc(h.Steps, func(s Step) bool { return len(s.Changes) > mostDifferences[counted] })
	})
}

// changeIndent starts the lines below a step.
const changeIndent = "        "

// differenceLines writes the differences of a phase's steps.
type differenceLines struct {
	paint palette
	much  detail
	shown map[string]string // by step and differences, the hosts for which they were written
}

// of returns the lines below a step. Differences that the phase already shows for other hosts are not repeated.
func (d differenceLines) of(s Step, hosts string) string {
	if len(s.Changes) == 0 {
		return ""
	}
	changes := s.Changes
	if d.much != whole {
		key := fmt.Sprintf("%q %q", s.Title, changes)
		if first, ok := d.shown[key]; ok {
			return changeIndent + d.paint.faint("same changes as on "+first) + "\n"
		}
		d.shown[key] = hosts
		changes = changes[:min(len(changes), mostDifferences[d.much])]
	}
	var b strings.Builder
	for _, c := range changes {
		b.WriteString(changeIndent + differenceText(c, d.paint) + "\n")
	}
	if more := len(s.Changes) - len(changes); more > 0 {
		b.WriteString(changeIndent + d.paint.faint(fmt.Sprintf("and %d more", more)) + "\n")
	}
	return b.String()
}

// differenceText is a difference on one line: ~ maxPods: 110 -> 50.
func differenceText(c resource.Change, paint palette) string {
	mark, value := paint.yellow("~"), c.New
	switch {
	case c.Op == resource.Added:
		mark = paint.green("+")
	case c.Op == resource.Removed:
		mark, value = paint.red("-"), c.Old
	case c.Old != c.New:
		value = quoteEmpty(c.Old) + " -> " + quoteEmpty(c.New)
	}
	if c.Field != "" && value != "" {
		value = ": " + value
	}
	return mark + " " + oneLine(c.Field+value)
}

func quoteEmpty(value string) string {
	if value == "" {
		return `""`
	}
	return value
}

// foldNodes merges the steps that make the same change to the labels and taints of several nodes.
func foldNodes(steps []Step) []Step {
	prefix := resource.Node{}.Title()
	var out []Step
	nodes, index := map[int][]string{}, map[string]int{}
	for _, s := range steps {
		name, isNode := strings.CutPrefix(s.Title, prefix)
		if !isNode || len(s.Changes) == 0 {
			out = append(out, s)
			continue
		}
		key := fmt.Sprintf("%q", s.Changes)
		if _, ok := index[key]; !ok {
			index[key], out = len(out), append(out, s)
		}
		nodes[index[key]] = append(nodes[index[key]], name)
	}
	for i, names := range nodes {
		if len(names) > 1 {
			out[i].Kind, out[i].Title = "", strings.TrimSpace(prefix)+"s "+hostNames(names) // The title names the kind.
		}
	}
	return out
}
