package view

import (
	"slices"
	"strings"
	"testing"
)

func TestUncheckedStepsAreCountedByReason(t *testing.T) {
	unchecked := func(host, why string, n int) HostPlan {
		return HostPlan{Host: host, Steps: slices.Repeat([]Step{{Verb: Check, Kind: "file", Title: "/etc/" + host, Why: why}}, n)}
	}
	p := Plan{Cluster: "dev", Phases: []PhasePlan{
		{Name: "os", Hosts: []HostPlan{unchecked("cp-1", "no host", 3), unchecked("cp-2", "no host", 3)}},
		{Name: "nodes", Hosts: []HostPlan{unchecked("", "no API", 1), unchecked("cp-1", "no host", 1), {Host: "w-1", Steps: []Step{{Verb: Update, Kind: "file", Title: "/etc/a"}}}}},
	}}
	const want = `nodes
  w-1: 1 step
    ~ update file /etc/a

? cannot check 7 resources on cp-1, cp-2 (no host)
? cannot check 1 resource on the cluster (no API)

Cluster dev: 1 to update, 8 to check on 3 hosts.
`
	if got := (Output{}).planText(p, counted); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if got := (Output{}).planText(p, whole); !strings.Contains(got, "/etc/cp-2") {
		t.Errorf("the full plan omits a step: %q", got)
	}
	p.Phases = p.Phases[1:]
	if got := (Output{}).planText(p, counted); !strings.Contains(got, "/etc/cp-1") {
		t.Errorf("a few unchecked steps are not named: %q", got)
	}
}
