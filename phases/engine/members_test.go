package engine

import (
	"context"
	"strings"
	"testing"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
)

// agreed is a member list that a quorum agrees on.
type agreed struct {
	etcdapi.Membership
	list etcdapi.Members
}

func (a agreed) Agreed(context.Context, time.Duration) (etcdapi.Members, error) { return a.list, nil }

// TestDataOfAMemberStaysOnAWorkerThatWasAControlPlane, for as long as the list has it.
func TestDataOfAMemberStaysOnAWorkerThatWasAControlPlane(t *testing.T) {
	steps := []plan.Step{{Want: resource.Vacant{Host: "cp-3"}}}
	for _, name := range []string{"cp-3", "cp-1"} {
		e := &Env{Clients: &access.Clients{EtcdAPI: agreed{list: etcdapi.Members{{ID: 1, Name: name, Voter: true}}}, Cluster: &cluster.Model{
			Desired: cluster.Desired{Inventory: inventory.Inventory{Hosts: []inventory.Host{{Name: "cp-3", Role: inventory.Worker}}}},
			Hosts:   map[string]cluster.HostStatus{"cp-3": {Transition: cluster.Demoted}},
		}}}
		err := e.spareMember(t.Context(), "cp-3", steps)
		if (err != nil) != (name == "cp-3") || err != nil && !strings.Contains(err.Error(), "the etcd data was not removed, because cp-3") {
			t.Errorf("the list has %s: error %v", name, err)
		}
	}
}
