package view

import (
	"fmt"
	"slices"
)

// withoutUnchecked takes the steps that could not be checked out of the phases, and returns one line for each reason.
// Listing them would bury the cause. A few steps stay in place, because their names are then useful.
func withoutUnchecked(paint palette, phases []PhasePlan) ([]PhasePlan, string) {
	type unchecked struct{ host, why string }
	var all []unchecked
	var rest []PhasePlan
	for _, phase := range phases {
		kept := PhasePlan{Name: phase.Name, Doc: phase.Doc}
		for _, h := range phase.Hosts {
			steps := HostPlan{Host: h.Host}
			for _, s := range h.Steps {
				if s.Verb == Check {
					all = append(all, unchecked{h.Host, s.Why})
				} else {
					steps.Steps = append(steps.Steps, s)
				}
			}
			kept.Hosts = append(kept.Hosts, steps)
		}
		rest = append(rest, kept)
	}
	if len(all) <= mostAdded {
		return phases, ""
	}
	text := ""
	for _, same := range fold(all, func(a, b unchecked) bool { return a.why == b.why }) {
		var hosts []string
		for _, u := range same {
			if !slices.Contains(hosts, u.host) {
				hosts = append(hosts, u.host)
			}
		}
		text += fmt.Sprintf("? cannot check %s on %s %s\n", plural(len(same), "resource"), hostNames(hosts), paint.faint("("+oneLine(same[0].why)+")"))
	}
	return Plan{Phases: rest}.withoutUnchanged().Phases, text
}
