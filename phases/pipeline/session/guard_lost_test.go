package session

import (
	"testing"

	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
)

func TestARunDoesNotWaitForThePodsOfANodeThatItRepairs(t *testing.T) {
	hosts := map[string]cluster.HostStatus{"w-1": {Condition: cluster.Healthy}, "w-2": {Condition: cluster.NotReady}}
	guard := Session{}.Guard(&access.Clients{Cluster: &cluster.Model{Hosts: hosts}}, nil)
	if guard.Lost("w-1") || !guard.Lost("w-2") {
		t.Errorf("the pods are excused on w-1: %t, on w-2: %t", guard.Lost("w-1"), guard.Lost("w-2"))
	}
}
