package check

import (
	"path/filepath"
	"slices"
	"testing"

	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/spec"
)

func TestMachinesThatTheSpecWantsOtherwiseAreReplacedOneByOne(t *testing.T) {
	in := Input{Env: withPolicy(spec.Network{}), State: state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")}
	in.Provider = []provision.Change{{Verb: provision.Replace, Kind: "host", Name: "dev-cp-1", Detail: "instance type"}}
	refused := outdatedMachines(t.Context(), in)
	if len(refused) != 1 {
		t.Fatalf("refused %+v", refused)
	}
	if got := refused[0].Remedy; got.String() != "revert the change, or replace the hosts one at a time: clusterctl replace dev.yaml dev-cp-1 --force" {
		t.Errorf("remedy %q", got)
	}
}

func TestAnEtcdOfOneMemberIsNamed(t *testing.T) {
	e := withPolicy(spec.Network{})
	found := faultTolerance(t.Context(), e)
	if len(found) != 1 || found[0].Message != "etcd has 1 member and no fault tolerance" || found[0].Remedy.String() != "run etcd on three hosts for high availability (docs/guides/scaling.md)" {
		t.Errorf("found %+v", found)
	}
	e.Cluster.Inventory.Hosts = slices.Repeat(e.Cluster.Inventory.Hosts, 3)
	if found := faultTolerance(t.Context(), e); len(found) > 0 {
		t.Errorf("found %+v", found)
	}
}
