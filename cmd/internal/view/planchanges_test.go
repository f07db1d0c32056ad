package view

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"

	"clusterctl/components/resource"
	"clusterctl/phases/model/plan"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
)

func TestEqualChangesArePrintedOnce(t *testing.T) {
	edit := Step{Verb: Update, Kind: "file", Title: "/etc/a", Changes: []resource.Change{{Op: resource.Changed, Field: "maxPods", Old: "110", New: "50"}}}
	other := Step{Verb: Restart, Kind: "unit", Title: "kubelet.service"}
	phase := PhasePlan{Name: "nodes", Hosts: []HostPlan{{"w-1", []Step{edit}}, {"w-2", []Step{edit}}, {"w-3", []Step{edit, other}}}}
	if got := phaseText(false, phase, counted); strings.Count(got, "~ maxPods: 110 -> 50\n") != 1 || !strings.Contains(got, "same changes as on w-1, w-2\n") {
		t.Errorf("got\n%s", got)
	}
	if got := phaseText(false, phase, whole); strings.Count(got, "~ maxPods: 110 -> 50\n") != 3 {
		t.Errorf("the full plan is\n%s", got)
	}
}

func TestLongDiffsAreShortened(t *testing.T) {
	edit := Step{Verb: Update, Kind: "file", Title: "/etc/a", Changes: slices.Repeat([]resource.Change{{Op: resource.Removed, Old: "line\x1b[2J\r"}}, 20)}
	p := Plan{FullCommand: remedy.Clusterctl("plan", "dev.yaml", "--full"), Phases: []PhasePlan{{Name: "os", Hosts: []HostPlan{{"w-1", []Step{edit}}}}}}
	if got := (Output{}).planText(p, counted); strings.Count(got, "- line\n") != 12 || !strings.Contains(got, "and 8 more\n") || !strings.Contains(got, "--full") {
		t.Errorf("got\n%s", got)
	}
	if got := (Output{}).planText(p, whole); strings.Count(got, "- line\n") != 20 {
		t.Errorf("the full plan is\n%s", got)
	}
}

func TestIncompleteImpactPromisesNothing(t *testing.T) {
	p := examplePlan()
	p.Impact = &Impact{Incomplete: true, Drains: []string{"w-1"}}
	if got := (Output{}).planText(p, counted); strings.Contains(got, "none") || !strings.Contains(got, "the impact may be larger") {
		t.Errorf("got\n%s", got)
	}
}

func TestFirstPlanOfALargeCloudClusterFitsAScreen(t *testing.T) {
	p := Plan{Cluster: "dev", FullCommand: remedy.Clusterctl("plan", "dev.yaml", "--full"), Impact: &Impact{NewCluster: true, Version: "v1.37.4"}}
	for _, kind := range []string{"network", "subnet", "firewall rule", "load balancer", "address", "policy", "role", "gateway", "route", "key pair"} {
		p.Provider = append(p.Provider, slices.Repeat([]provision.Change{{Verb: Create, Kind: kind}}, 2)...)
	}
	var hosts []HostPlan
	for i := range 200 {
		name := fmt.Sprint("dev-default-", i)
		p.Impact.Added = append(p.Impact.Added, PlannedHost{name, "worker", "192.0.2.1"})
		hosts = append(hosts, HostPlan{name, []Step{{Verb: Create, Kind: "file", Title: "/a", Why: plan.Absent}, {Verb: Update, Kind: "file", Title: fmt.Sprint("/", i%9)}}})
	}
	for _, name := range strings.Fields("os bundle etcd apiserver runtime controllers objects nodes renewal addons") {
		p.Phases = append(p.Phases, PhasePlan{Name: name, Hosts: hosts})
	}
	got := Output{Width: 100}.planText(p, counted)
	if strings.Count(ansi.Hardwrap(got, 100, true), "\n") > 25 || !strings.Contains(got, "and 193 more\n") || !strings.Contains(got, "2 addresses") || !strings.Contains(got, "2 policies") {
		t.Errorf("got\n%s", got)
	}
	if got := (Output{}).planText(p, whole); !strings.Contains(got, "dev-default-199 (worker, 192.0.2.1)") || !strings.Contains(got, "+ create file /a") {
		t.Error("the full plan omits hosts or steps")
	}
}
