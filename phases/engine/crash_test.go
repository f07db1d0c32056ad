package engine

import (
	"testing"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
)

// TestOnlyAfterARestartIsAHostGivenUp: what crashes before it is what the restart is to mend, and what
// starts for the first time may need others that start beside it.
func TestOnlyAfterARestartIsAHostGivenUp(t *testing.T) {
	inv := inventory.Inventory{Hosts: []inventory.Host{{Name: "old"}, {Name: "new"}}}
	e := &Env{Clients: &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Inventory: inv}}}}
	steps := map[string][]plan.Step{}
	for name, verb := range map[string]plan.Verb{"old": plan.Restart, "new": plan.Start} {
		u := resource.Unit{Host: name, Name: "kube-scheduler.service"}
		steps[name] = []plan.Step{{Key: u.Key(), Verb: verb, Want: u}}
	}
	b := plan.Batch{Hosts: inv.Names(), Steps: steps}
	gate := func(_ *Env, h inventory.Host) []health.Condition { return []health.Condition{{Host: h.Name}} }
	for _, c := range eachHost(e, b, gate) {
		if c.GiveUp != nil {
			t.Errorf("%s may be given up before the restart", c.Host)
		}
	}
	after := batchGates(e, PlannedWave{Wave: Wave{Restarted: gate}, Batches: []plan.Batch{b}}, b)
	if len(after) != 2 {
		t.Fatalf("%d conditions, want 2", len(after))
	}
	for _, c := range after {
		if given := c.GiveUp != nil; given != (c.Host == "old") {
			t.Errorf("after the batch %s may be given up: %t", c.Host, given)
		}
	}
}
