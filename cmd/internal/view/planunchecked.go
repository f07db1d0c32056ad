package view

import "fmt"

// uncheckedText is a phase on one line if none of its resources could be checked, on several hosts and for one reason.
// Listing them would push the cause, which follows the plan, off the screen.
func uncheckedText(paint palette, phase PhasePlan) (string, bool) {
	if len(phase.Hosts) < 2 {
		return "", false
	}
	why, count := phase.Hosts[0].Steps[0].Why, 0
	var names []string
	for _, h := range phase.Hosts {
		for _, s := range h.Steps {
			if s.Verb != Check || s.Why != why {
				return "", false
			}
		}
		names, count = append(names, h.Host), count+len(h.Steps)
	}
	return fmt.Sprintf("%s cannot check %s on %s %s\n", paint.bold(fmt.Sprintf("%-12s", oneLine(phase.Name))),
		plural(count, "resource"), hostNames(names), paint.faint("("+oneLine(why)+")")), true
}

// countUnchecked replaces many steps that could not be checked for the same reason with their count.
func countUnchecked(steps []Step) []Step {
	var out []Step
	for _, same := range fold(steps, func(a, b Step) bool { return a.Verb == Check && b.Verb == Check && a.Why == b.Why }) {
		if len(same) > mostAdded {
			same = []Step{{Verb: Check, Title: plural(len(same), "resource"), Why: same[0].Why}}
		}
		out = append(out, same...)
	}
	return out
}
