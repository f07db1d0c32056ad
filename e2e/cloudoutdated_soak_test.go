//go:build soak

package e2e

import (
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// TestCloudReplaceOutdated changes the workers' instance type in the smallest cluster.
func TestCloudReplaceOutdated(t *testing.T) {
	d := harness.NewDatacenter(t, harness.AWS(), "e2e-aws")
	d.ServeLoadBalancer(t)
	d.ServeAWS(t)
	d.Run(t, harness.Replace(t, awsSpec(t), "  controlPlane:\n    replicas: 3\n", "  controlPlane:\n    replicas: 1\n"), []harness.Scenario{
		{Name: "Up", Run: func(t *testing.T, c *harness.Cluster) { c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0) }},
		{Name: "WorkerIsReplacedAfterASurge", Needs: "Up", Run: harness.With(d, replaceOutdatedWorker)},
		{Name: "DownLeavesNothing", Needs: "Up", Run: harness.With(d, downInTheCloud)},
	})
}

func replaceOutdatedWorker(t *testing.T, d *harness.Datacenter, c *harness.Cluster) {
	c.Edit(t, "      workers:\n        instanceType: m6i.large\n", "      workers:\n        instanceType: m6i.xlarge\n")
	before, err := d.World.Calls()
	if err != nil {
		t.Fatal(err)
	}
	c.CLI(t, "replace", c.Spec, "--outdated", "--yes").Exits(t, 0)
	calls, err := d.World.Calls()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, call := range calls[len(before):] {
		if op, host, ok := strings.Cut(call, " aws:ec2/instance:Instance "+c.Name+"-"); ok && op != "read" {
			got = append(got, op+" "+host)
		}
	}
	if got, want := strings.Join(got, ", "), "create default-2, delete default-1, create default-1, delete default-2"; got != want {
		t.Errorf("the cloud received %q, want %q", got, want)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
