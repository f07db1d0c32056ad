package cluster

import (
	"testing"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestSecondClusterAdviceLeavesAMemberInTheSpec(t *testing.T) {
	planes := func(names ...string) (out inventory.Inventory) {
		for _, name := range names {
			out.Hosts = append(out.Hosts, inventory.Host{Name: name, Role: inventory.ControlPlane})
		}
		return out
	}
	for want, listed := range map[string][]string{
		"":                          {"cp-2"},
		"remove cp-1 from the spec": {"cp-1", "cp-2"},
		"remove cp-1 from the spec, and list the cluster's current members: cp-2": {"cp-1"},
	} {
		c := Model{Desired: Desired{Spec: &spec.Cluster{}, Inventory: planes(listed...), Recorded: Recorded{Before: planes("cp-2")}}}
		if got := c.CleanSuperseded([]string{"cp-1"}).SpecEdit; got.String() != want {
			t.Errorf("with %v in the spec, the edit is %q, want %q", listed, got, want)
		}
	}
}
