//go:build realclouds

package realclouds

import (
	"maps"
	"testing"
)

// TestAWSRepair has two spot workers and two on-demand workers. It does not run in parallel, because it uses the subnet of TestAWSCluster.
func TestAWSRepair(t *testing.T) {
	s := startAWS(t)
	defer checkAWSRequests(t, s)
	c := newCluster(t, s, "aws.yaml", awsSubnet, bootAWS(s))
	workers := []string{"dev-web-1", "dev-web-2", "dev-db-1", "dev-db-2"}
	instanceIDs := func() map[string]string {
		ids := map[string]string{}
		for _, name := range workers {
			ids[name] = c.s.instance(t, name).ID
		}
		return ids
	}
	c.edit(t, "web, replicas: 1}", "web, replicas: 2}, {name: db, replicas: 2}")
	c.cli(t, 0, "", "up", "--yes")
	c.cli(t, 0, "", "up", "--yes") // The log compares its duration with that of a repair without work.
	c.cli(t, 0, "no worker needs to be replaced", "replace", "--unhealthy", "--yes")

	t.Log("a terminated instance")
	before, lost := instanceIDs(), c.s.instance(t, "dev-db-2")
	if lost.Network == c.s.instance(t, "dev-db-1").Network {
		t.Fatal("the pool has only one zone")
	}
	c.s.query(t, "ec2", "TerminateInstances&InstanceId.1="+lost.ID, "instanceId")
	c.cli(t, 0, "", "kubectl", "--", "wait", "--for=delete", "--timeout=3m", "node/dev-db-2") // by the cloud controller
	c.cli(t, 0, "its machine no longer exists", "replace", "--unhealthy", "--yes")
	c.ready(t, workers...)
	after := instanceIDs()
	for _, name := range workers {
		if (after[name] != before[name]) != (name == "dev-db-2") {
			t.Errorf("%s was %s and is %s", name, before[name], after[name])
		}
	}
	if got := c.s.instance(t, "dev-db-2").Network; got != lost.Network {
		t.Errorf("the new instance is in %v, want %v", got, lost.Network)
	}
	c.cli(t, 0, "No changes", "plan", "--detailed-exitcode")

	t.Log("half of the workers are partitioned from the control plane")
	partitioned := []string{"dev-web-2", "dev-db-2"}
	for _, name := range partitioned {
		c.cli(t, 0, "", "ssh", name, "--", "sudo", "ip", "route", "add", "blackhole", c.s.instance(t, "dev-cp-1").PrivateIP)
	}
	c.cli(t, 0, "condition met", "kubectl", append([]string{"--", "wait", "--for=condition=Ready=Unknown", "--timeout=3m", "node"}, partitioned...)...)
	c.cli(t, 3, "2 of 4 workers are unhealthy", "replace", "--unhealthy", "--not-ready-for=1ms", "--yes")
	if got := instanceIDs(); !maps.Equal(got, after) {
		t.Errorf("the instances were %v and are %v", after, got)
	}
}
