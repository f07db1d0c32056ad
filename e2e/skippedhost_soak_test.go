//go:build soak

package e2e

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
	"clusterctl/provision/inventory"
)

// TestSkippedHostExchangesPodTrafficWithANewNode adds a worker while another is off. No run updates the first after its return.
func TestSkippedHostExchangesPodTrafficWithANewNode(t *testing.T) {
	rack := harness.NewRack(t, "skip-hosts")
	inv := rack.Machines(t, "plane", "skipped", "added")
	inv.Hosts[1].Role, inv.Hosts[2].Role = inventory.Worker, inventory.Worker
	specOf := func(hosts []inventory.Host) string {
		text := rack.Spec("skip", inventory.Inventory{Hosts: hosts})
		return strings.Replace(text, "controlPlane: {", "controlPlane: {schedulable: true, ", 1) + "  addons: {metrics: none}\n"
	}
	c := harness.NewCluster(t, "skip", specOf(inv.Hosts[:2]))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)

	rack.PowerOff(t, "skipped")
	c.Write(t, specOf(inv.Hosts))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 4).Says(t, "skipped was skipped", "if it runs ufw or firewalld, it will block pod traffic from added")
	rack.PowerOn(t, "skipped")
	c.AwaitHealthy(t)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	deployWeb(t, c)
	webPods(t, c)
	pods := c.Pods(t, c.Client(t), "app=web")
	if len(pods) != len(inv.Hosts) {
		t.Fatalf("%d pods run on %d nodes", len(pods), len(inv.Hosts))
	}
	for i, client := range pods {
		for _, server := range slices.Concat(pods[:i], pods[i+1:]) {
			awaitWeb(t, c, client, server.Status.PodIP, 8080)
		}
	}

	skipped, added := inv.Hosts[1], inv.Hosts[2]
	t.Run("StoppedLearnerLeavesOnlyPodsBlocked", func(t *testing.T) {
		awaitTunnelFilter(t, c, skipped.Name, skipped.Address, false)
		c.Shell(t, skipped.Name, "systemctl stop clusterctl-policies")
		defer c.Shell(t, skipped.Name, "systemctl start clusterctl-policies")
		awaitTunnelFilter(t, c, skipped.Name, skipped.Address, true)
		c.CLI(t, "doctor", c.Spec, "--all").Says(t, "the tunnel filter of skipped blocks only pods")
	})
	t.Run("ListSurvivesARebootWithoutTheAPI", func(t *testing.T) {
		c.Shell(t, "plane", "systemctl stop kube-apiserver")
		defer c.Shell(t, "plane", "systemctl start kube-apiserver")
		rack.PowerOff(t, skipped.Name)
		rack.PowerOn(t, skipped.Name)
		awaitTunnelFilter(t, c, skipped.Name, skipped.Address, false)
		c.Shell(t, skipped.Name, "nft get element inet clusterctl-tunnel nodes4 { "+added.Address.String()+" }")
	})
}
