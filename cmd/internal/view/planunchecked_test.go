package view

import (
	"slices"
	"strings"
	"testing"
)

func TestAPhaseOnUnreachableHostsIsOneLine(t *testing.T) {
	unchecked := func(host string) HostPlan {
		return HostPlan{Host: host, Steps: []Step{{Verb: Check, Kind: "file", Title: "/etc/" + host, Why: "the host could not be reached"}}}
	}
	p := Plan{Cluster: "dev", Phases: []PhasePlan{{Name: "os", Hosts: []HostPlan{unchecked("cp-1"), unchecked("cp-2")}}}}
	const line = "os           cannot check 2 resources on cp-1, cp-2 (the host could not be reached)\n"
	if got := (Output{}).planText(p, counted); !strings.HasPrefix(got, line) {
		t.Errorf("got %q, want the first line %q", got, line)
	}
	if got := (Output{}).planText(p, whole); !strings.Contains(got, "/etc/cp-2") {
		t.Errorf("the full plan omits a step: %q", got)
	}
	p.Phases[0].Hosts[1].Steps[0].Verb = Update
	if got := (Output{}).planText(p, counted); !strings.Contains(got, "update file /etc/cp-2") {
		t.Errorf("a change is hidden: %q", got)
	}
}

func TestUncheckedStepsAreCountedByReason(t *testing.T) {
	file, node, update := Step{Verb: Check, Title: "/etc/a", Why: "no host"}, Step{Verb: Check, Title: "cp-1", Why: "no API"}, Step{Verb: Update}
	steps := append(slices.Repeat([]Step{file}, 6), update, node, update, file)
	want := []Step{{Verb: Check, Title: "7 resources", Why: "no host"}, update, node, update}
	if got := countUnchecked(steps); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
