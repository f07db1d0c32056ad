package view

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"clusterctl/e2e/golden"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
)

func examplePlan() Plan {
	etcd := []Step{
		{Verb: Create, Kind: "directory", Title: "/var/lib/etcd/"},
		{Verb: Create, Kind: "file", Title: "/etc/etcd/etcd.yaml", Why: "missing"},
		{Verb: Start, Kind: "unit", Title: "etcd.service", Why: "not running"},
	}
	return Plan{
		Cluster: "dev",
		Provider: []provision.Change{
			{Verb: Create, Kind: "host", Name: "worker-2", Detail: "10.89.0.6"},
			{Verb: Keep, Kind: "host", Name: "worker-1"},
			{Verb: Delete, Kind: "host", Name: "old-1", Detail: "not in the spec"},
		},
		Phases: []PhasePlan{
			{Name: "os", Doc: "kernel settings and modules", Hosts: []HostPlan{{Host: "cp-1"}}},
			{Name: "etcd", Doc: "the quorum of etcd members", Hosts: []HostPlan{
				{"cp-1", etcd}, {"cp-2", etcd}, {"cp-3", etcd[1:]},
			}},
			{Name: "addons", Doc: "what the cluster needs inside", Hosts: []HostPlan{
				{"", []Step{{Verb: Update, Kind: "manifest", Title: "Deployment kube-system/coredns", Why: "image differs\nin 2 fields"}}},
			}},
			{Name: "nodes", Hosts: []HostPlan{
				{"worker-1", []Step{{Verb: Restart, Kind: "unit", Title: "kubelet.service", Why: "its inputs changed"}, {Verb: "drain", Kind: "node", Title: "worker-1"}}},
			}},
		},
		Notes: remedy.Notes("the plan of worker-2 follows once it exists"),
	}
}

func TestPlan(t *testing.T) {
	goldens(t, "plan", func(o Output) error { return o.Plan(examplePlan(), false) }, "txt", "color.txt", "json")
}

func TestPlanFullShowsEveryHost(t *testing.T) {
	var b bytes.Buffer
	if err := (Output{W: &b}).Plan(examplePlan(), true); err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "testdata/plan-full.txt", b.String())
}

// TestThePlanOfANewClusterFitsAScreen: what is only new is counted; what changes or goes is listed.
func TestThePlanOfANewClusterFitsAScreen(t *testing.T) {
	var fresh, grown []Step
	for i := range 40 {
		fresh = append(fresh, Step{Verb: Create, Kind: []string{"file", "sysctl", "directory", "file"}[i%4], Title: fmt.Sprint("/", i), Why: "absent"})
	}
	grown = append(append(grown, fresh...), Step{Verb: Restart, Kind: "unit", Title: "kubelet.service", Why: "inputs changed"}, Step{Verb: Delete, Kind: "file", Title: "/old", Why: "not in the spec"})
	p := Plan{Cluster: "dev", FullCommand: remedy.Clusterctl("plan", "dev.yaml", "--full"), Phases: []PhasePlan{
		{Name: "os", Doc: "settings", Hosts: []HostPlan{{"cp-1", fresh}, {"cp-2", fresh}, {"cp-3", fresh}, {"w-1", fresh}}},
		{Name: "etcd", Doc: "members", Hosts: []HostPlan{{"cp-1", fresh[:7]}}},
		{Name: "nodes", Doc: "kubelets", Hosts: []HostPlan{{"w-1", grown}}},
	}}
	goldens(t, "plan-new", func(o Output) error { return o.Plan(p, false) }, "txt")
	for full, counts := range map[bool]bool{false: true, true: false} {
		var b bytes.Buffer
		if err := (Output{W: &b}).Plan(p, full); err != nil || strings.Contains(b.String(), "  to list every step: clusterctl plan dev.yaml --full\n") != counts {
			t.Errorf("in full %t: error %v, text\n%s", full, err, b.String())
		}
	}
}

func TestPlanWithoutChanges(t *testing.T) {
	p := Plan{
		Cluster:  "dev",
		Provider: []provision.Change{{Verb: Keep, Kind: "host", Name: "cp-1"}},
		Phases:   []PhasePlan{{Name: "os", Hosts: []HostPlan{{Host: "cp-1"}}}},
	}
	goldens(t, "plan-empty", func(o Output) error { return o.Plan(p, false) }, "txt", "json")
}

func TestEmptyPlanMentionsItsErrors(t *testing.T) {
	got := Output{}.planText(Plan{Cluster: "dev", Errors: []string{"the state is outdated"}}, counted)
	if want := "Cluster dev: No changes are planned, but there are errors.\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPlanFoldsManyHosts(t *testing.T) {
	var hosts []HostPlan
	for _, name := range strings.Fields("w-1 w-2 w-3 w-4 w-5 w-6 w-7 w-8") {
		hosts = append(hosts, HostPlan{name, []Step{{Verb: Create, Kind: "file", Title: "/etc/a"}}})
	}
	got := phaseText(false, PhasePlan{Name: "nodes", Hosts: hosts}, counted)
	want := "nodes\n  w-1, w-2, w-3, w-4, w-5, and 3 more: 1 step each\n    + create file /etc/a\n"
	if got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
