package check

import (
	"testing"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestUnrelatedWorkerErrorsDoNotBlockRecovery(t *testing.T) {
	install := plan.Batch{Hosts: []string{"w-2"}, Steps: map[string][]plan.Step{"w-2": {{Key: resource.Key{Host: "w-2", Kind: resource.KindArtifact}}}}}
	in := Input{Env: withPolicy(spec.Network{}), Planned: []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{install}}}}}}
	for _, name := range []string{"w-1", "w-2", "w-new"} {
		in.Cluster.Inventory.Hosts = append(in.Cluster.Inventory.Hosts, inventory.Host{Name: name, Role: inventory.Worker})
	}
	kubelet := map[string]string{"kubelet": "v1.37.4"}
	in.Cluster.Running = cluster.Versions{"cp-1": kubelet, "w-1": kubelet, "w-2": kubelet}
	for _, c := range []struct {
		op          Operation
		host, check string
		blocks      bool
	}{
		{Rotate, "w-1", "disk", false},
		{Restore, "w-1", "memory", false},
		{AfterRestore, "w-1", "disk", false},
		{Up, "w-1", "memory", true},
		{Rotate, "w-1", "identity", true},
		{Restore, "w-2", "disk", true},
		{Restore, "w-new", "memory", true},
		{Restore, "cp-1", "disk", true},
	} {
		found := []finding.Finding{{Host: c.host, Check: c.check, Severity: finding.SeverityError}}
		if RelaxForRecovery(c.op, in, found); found[0].Blocks() != c.blocks {
			t.Errorf("%+v: severity %s", c, found[0].Severity)
		}
	}
}
