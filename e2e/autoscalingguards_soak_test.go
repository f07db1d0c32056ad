//go:build soak

package e2e

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
	"clusterctl/provision/inventory"
)

// stuckDrainBlocksNoOtherHost deletes a Node whose pod has a budget. That pod's replacement needs another host.
func stuckDrainBlocksNoOtherHost(t *testing.T, c *harness.Cluster) {
	stuck := scaleBurst(t, c, 1)[0]
	c.Kubectl(t, "patch", "pdb/burst", "--patch", `{"spec": {"minAvailable": 2}}`)
	c.Kubectl(t, "delete", "node", stuck, "--wait=false")
	c.Kubectl(t, "scale", "deployment/burst", "--replicas=2")
	c.Kubectl(t, "rollout", "status", "deployment/burst", "--timeout=2m")
	harness.Eventually(t, 2*time.Minute, "status names the budget", func(context.Context) error {
		if r := c.CLI(t, "status", c.Spec); r.Code != 1 || !strings.Contains(r.Stdout, stuck+": the scale-down is stuck: cannot drain: PodDisruptionBudget default/burst") {
			return errors.New(r.Stdout)
		}
		return nil
	})
	c.CLI(t, "doctor", c.Spec).Exits(t, 1).Says(t, "let the pod be evicted, or delete it")
	c.Kubectl(t, "patch", "pdb/burst", "--patch", `{"spec": {"minAvailable": 1}}`)
	awaitRunningHosts(t, c, 2)
}

func protectedHostsKeepRunning(t *testing.T, c *harness.Cluster) {
	hosts := slices.Sorted(slices.Values(scaleBurst(t, c, 3)))
	c.Kubectl(t, "cordon", hosts[0])
	c.Kubectl(t, "taint", "node", hosts[1], "suspect:NoSchedule")
	c.Kubectl(t, "run", "bare", "--image", release.NewFormat().ImageName(release.PauseImage), "--overrides", `{"spec": {"nodeName": "`+hosts[2]+`"}}`)
	c.Kubectl(t, "scale", "deployment/burst", "--replicas=0")
	c.CLI(t, "kubectl", c.Spec, "--", "wait", "pod/bare", "--for=delete", "--timeout=50s").Exits(t, 1) // A scale-down takes about 30 seconds to begin.
	awaitRunningHosts(t, c, 3)

	bindVolume(t, c, hosts[2])
	c.Shell(t, hosts[2], "systemctl stop ssh.service")
	c.Edit(t, "max: 3", "max: 2")
	if c.CLI(t, "up", c.Spec, "--yes").Says(t, "--allow-remove "+hosts[2]).Code == 0 {
		t.Fatal("the host was removed with its volume")
	}
	c.Edit(t, "max: 2", "max: 3")
	c.Kubectl(t, "delete", "pod/bare", "pvc/data", "pv/data")
	c.Kubectl(t, "uncordon", hosts[0])
	c.Kubectl(t, "taint", "node", hosts[1], "suspect-")
	awaitRunningHosts(t, c, 0)
}

func standbyHostsArePatched(t *testing.T, c *harness.Cluster) {
	hosts := inventory.Inventory{Hosts: c.Inventory(t).Workers()}.Names()
	c.CLI(t, append([]string{"reboot", c.Spec, "--yes", "--run", "touch /root/patched"}, hosts...)...).Exits(t, 0).Says(t, "at most 2 of its pool at a time")
	awaitRunningHosts(t, c, 0)
	verifyStandbyIsNormal(t, c)
	for _, name := range scaleBurst(t, c, 3) {
		c.CLI(t, "ssh", c.Spec, name, "--root", "--", "test", "-e", "/root/patched").Exits(t, 0)
	}
}
