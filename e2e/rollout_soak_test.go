//go:build soak

package e2e

import (
	"slices"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// workerIsLostOnTheWay cuts a worker's power while a change of all API servers and kubelets is rolled out:
// the others get theirs, and the next run brings the worker back with it.
func workerIsLostOnTheWay(t *testing.T, c *harness.Cluster) {
	c.Increment(t, "event-ttl: ")
	c.Increment(t, "nodefs.available<")
	before := c.Processes(t, harness.HAHosts)
	run := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	run.Prints(t, time.Minute, "apiserver: started")
	c.PowerOff(t, harness.HAWorkers[1])
	run.Wait(t).Exits(t, 4).Says(t, harness.HAWorkers[1]+" was skipped", "export KUBECONFIG=")
	others := harness.HAHosts[:len(harness.HAHosts)-1]
	changed := harness.ChangedProcesses(t, before, c.Processes(t, others))
	for _, name := range others {
		if !slices.Contains(changed, name+"/kubelet") {
			t.Errorf("the kubelet on %s did not get its change: only %v were restarted", name, changed)
		}
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.AwaitHealthy(t)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
