//go:build long

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

func TestAutoscaling(t *testing.T) {
	t.Parallel()
	c := newAutoscaledCluster(t, "e2e-autoscale", "10.89.150.0/24", harness.KubernetesVersion)
	c.Run(t, []harness.Scenario{
		{Name: "PoolGrowsAndShrinks", Run: poolGrowsAndShrinks},
		{Name: "StandbyHostsNeedNoRepair", Run: func(t *testing.T, c *harness.Cluster) {
			c.CLI(t, "replace", c.Spec, "--unhealthy", "--yes").Exits(t, 0)
			c.CLI(t, "certs", "check", c.Spec).Exits(t, 0)
			c.CLI(t, "doctor", c.Spec).Exits(t, 0)
			c.CLI(t, "reboot", c.Spec, "--plan").Exits(t, 0).Says(t, "on standby")
			awaitRunningHosts(t, c, 0)
		}},
	})
}
