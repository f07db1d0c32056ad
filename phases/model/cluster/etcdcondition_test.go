package cluster

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// withoutQuorum returns a cluster whose members are in the given states: a host condition, or what etcd does on a healthy host.
func withoutQuorum(states string) *Model {
	c := &Model{Hosts: map[string]HostStatus{}, Facts: resource.Facts{}}
	c.Spec, c.EtcdRan = &spec.Cluster{Path: "dev.yaml"}, true
	for i, state := range strings.Fields(states) {
		name := fmt.Sprint("cp-", i+1)
		c.Inventory.Hosts = append(c.Inventory.Hosts, inventory.Host{Name: name, Role: inventory.ControlPlane})
		switch state {
		case "running", "stopped", "crashing":
			c.Hosts[name] = HostStatus{Condition: Healthy, EtcdData: HasData}
			c.Facts[resource.Unit{Host: name, Name: "etcd.service"}.Key()] = resource.Fact{Active: state == "running", Failing: state == "crashing"}
		case "empty":
			c.Hosts[name] = HostStatus{Condition: Healthy, EtcdData: NoData}
		default:
			c.Hosts[name] = HostStatus{Condition: HostCondition(state)}
		}
	}
	c.Etcd.Condition = c.etcdCondition(Snapshot{NothingServes: true})
	return c
}

func TestConditionOfEtcdWithoutAQuorum(t *testing.T) {
	for states, want := range map[string]EtcdCondition{
		"running Down Stopped":                       EtcdStopped,
		"running Down stopped":                       EtcdStopped,
		"Stopped":                                    EtcdStopped,
		"running crashing crashing":                  EtcdFailing,
		"running running running":                    EtcdFailing,
		"running Down NoSSH":                         EtcdUndecided,
		"running Down Down":                          EtcdLost,
		"running empty empty":                        EtcdLost,
		"running running Down NotCreated NotCreated": EtcdLost,
		"Unknown Unknown Unknown":                    EtcdUnknown,
	} {
		if got := withoutQuorum(states).Etcd.Condition; got != want {
			t.Errorf("%s: got %s, want %s", states, got, want)
		}
	}
}

func TestAdviceForALostMember(t *testing.T) {
	for _, c := range []struct {
		etcd        EtcdCondition
		provisioned bool
		want        string
	}{
		{EtcdQuorum, true, "if the machine is permanently lost: clusterctl replace dev.yaml cp-1"},
		{EtcdQuorum, false, "if the machine is permanently lost, prepare a new machine and set its address in the spec; then replace the host: clusterctl replace dev.yaml cp-1"},
		{EtcdStopped, true, "the other members may be able to regain the quorum; for the steps: clusterctl doctor dev.yaml"},
		{EtcdLost, true, "if the machine is permanently lost, delete it at the provider and restore the newest data (the restore recreates the machine): clusterctl etcd restore dev.yaml --from FILE"},
		{EtcdLost, false, "if the machine is permanently lost, remove or replace it in the spec, and restore the newest data: clusterctl etcd restore dev.yaml --from FILE"},
	} {
		model := withoutQuorum("Down running running")
		if model.Etcd.Condition = c.etcd; c.provisioned {
			model.Spec.Spec.Provider.Local = &spec.Local{}
		} else {
			model.Spec.Spec.Provider.SSH = &spec.SSHProvider{}
		}
		if got := model.IfLost(model.Inventory.Hosts[0]).Steps().String(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.etcd, got, c.want)
		}
	}
}
