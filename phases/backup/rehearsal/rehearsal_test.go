package rehearsal

import (
	"maps"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"clusterctl/phases/backup"
)

func TestRehearsalFindsRestarts(t *testing.T) {
	named := func(kind, name string) backup.Object {
		return backup.Object{Type: schema.GroupVersionKind{Kind: kind}, Name: name}
	}
	before := workloads{
		"web":     {Object: named("Deployment", "web"), active: true},
		"web-1":   {Object: named("ReplicaSet", "web-1"), owner: "web", active: true},
		"web-1-a": {Object: named("Pod", "web-1-a"), owner: "web-1", livePod: true},
		"db":      {Object: named("StatefulSet", "db"), active: true},
		"manual":  {Object: named("StatefulSet", "manual"), active: true, onDelete: true},
		"idle":    {Object: named("Deployment", "idle")},
		"agent":   {Object: named("DaemonSet", "agent"), active: true},
	}
	after := maps.Clone(before)
	delete(after, "web-1-a")
	after["db-2"] = workload{Object: named("ControllerRevision", "db-2"), owner: "db"}
	after["manual-2"] = workload{Object: named("ControllerRevision", "manual-2"), owner: "manual"}
	after["idle-2"] = workload{Object: named("ReplicaSet", "idle-2"), owner: "idle"}
	after["agent-a"] = workload{Object: named("Pod", "agent-a"), owner: "agent", livePod: true}
	if got := restarts(before, after); len(got) != 2 || got[0].Name != "web" || got[1].Name != "db" {
		t.Errorf("got %v", got)
	}
}

func TestRehearsalSubtractsTheBaseline(t *testing.T) {
	r := &Report{Findings: []Finding{{Code: ObjectUnreadable, Name: "a", Message: "new text"}, {Code: WorkloadRestart, Name: "b", Message: "new revision"}}}
	r.subtract(&Report{Findings: []Finding{{Code: ObjectUnreadable, Name: "a", Message: "old text"}, {Code: WorkloadRestart, Name: "b", Message: "deletes pods"}}})
	if len(r.Findings) != 1 || r.Findings[0].Name != "b" || len(r.Existing) != 1 || r.Verdict() == nil {
		t.Errorf("got %+v", r)
	}
	if r.subtract(r); r.Verdict() != nil {
		t.Error("existing problems fail the rehearsal")
	}
}
