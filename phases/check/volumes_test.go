package check

import (
	"slices"
	"testing"

	"clusterctl/phases/cluster"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestVolumeGuardFollowsWhatARunDestroys(t *testing.T) {
	const worker = "worker-9"
	remove := func(in *Input) {
		in.Cluster.Leaving = []cluster.Leaver{{Host: inventory.Host{Name: worker, Role: inventory.Worker}, Away: true}}
	}
	deleteMachine := func(in *Input) {
		remove(in)
		in.Provider = []provision.Change{{Verb: provision.Delete, Kind: "host", Name: worker}}
	}
	replace := func(in *Input) {
		in.Cluster.Replace = cluster.Replacement{Host: worker, CanDeleteMachine: true, Failed: true}
	}
	for name, c := range map[string]struct {
		status cluster.HostStatus
		run    func(*Input)
		blocks bool
	}{
		"machine without sshd is deleted":  {cluster.HostStatus{Reach: cluster.Unreachable, NodeReady: true}, deleteMachine, true},
		"machine that is off is deleted":   {cluster.HostStatus{Reach: cluster.Unreachable}, deleteMachine, true},
		"standby host is removed":          {cluster.HostStatus{Reach: cluster.Standby}, remove, true},
		"SSH host without sshd is removed": {cluster.HostStatus{Reach: cluster.Unreachable, NodeReady: true}, remove, true},
		"SSH host that is off is removed":  {cluster.HostStatus{Reach: cluster.Unreachable}, remove, false},
		"unreachable machine is replaced":  {cluster.HostStatus{Reach: cluster.Absent}, replace, true},
		"deleted machine is replaced":      {cluster.HostStatus{Reach: cluster.Absent}, func(in *Input) { replace(in); in.Cluster.Replace.Gone = true }, false},
	} {
		in := Input{Env: withPolicy(spec.Network{})}
		in.Cluster.Hosts = map[string]cluster.HostStatus{worker: c.status}
		c.run(&in)
		if hosts, dead := abandonedDisks(in); !slices.Equal(hosts, []string{worker}) || (len(dead) == 0) != c.blocks {
			t.Errorf("%s: checked %v, only a warning for %v", name, hosts, dead)
		}
	}
}
