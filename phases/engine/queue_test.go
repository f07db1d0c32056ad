package engine

import (
	"slices"
	"testing"

	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

func TestWorkersFollowTheirZonesAndSlowWorkloadsLead(t *testing.T) {
	c := &cluster.Model{Hosts: map[string]cluster.HostStatus{"b3": {Zone: "b"}}}
	all := []Disruption{{Host: inventory.Host{Name: "cp", Role: inventory.ControlPlane}}}
	for _, name := range []string{"b1", "a1", "b2", "a2", "b3", "a3"} {
		h := inventory.Host{Name: name, Role: inventory.Worker}
		if name != "b3" { // Only its Node has the zone.
			h.Place.Zone = name[:1]
		}
		all, c.Inventory.Hosts = append(all, Disruption{Host: h, Resumed: name == "a3"}), append(c.Inventory.Hosts, h)
	}
	var got []string
	for _, h := range orderWorkers(all, c.ZoneRanks(), map[string]disruption.Bottleneck{"b3": {Rounds: 2}, "a2": {Rounds: 2}}) {
		got = append(got, h.Name)
	}
	if want := []string{"cp", "a3", "b1", "b3", "b2", "a2", "a1"}; !slices.Equal(got, want) {
		t.Errorf("order %v, want %v", got, want)
	}
}
