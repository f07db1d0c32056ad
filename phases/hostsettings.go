package phases

import (
	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/gate"
)

// hostSettingWaves installs the packages on all hosts before any unit restarts, and then applies the other settings.
func hostSettingWaves(c *cluster.Model) []engine.Wave {
	var packages, system []resource.Resource
	for _, h := range c.InScope(c.Inventory.Hosts) {
		config := hostconfig.Of(c.Node(h))
		packages, system = append(packages, config.Packages()...), append(system, config.System()...)
	}
	var waves []engine.Wave
	for _, resources := range [][]resource.Resource{packages, system} {
		if len(resources) > 0 {
			waves = append(waves, engine.Wave{Resources: resources, Guarded: true, Restarted: gate.StillHealthy, DisruptsNodes: c.APIResponded()})
		}
	}
	return waves
}

// rebootWaves reboots the hosts whose settings need it. It follows the kubelets, because a reboot drains and verifies nodes.
func rebootWaves(c *cluster.Model) []engine.Wave {
	var reboots []resource.Resource
	for _, h := range c.InScope(c.Inventory.Hosts) {
		if hostconfig.Of(c.Node(h)).NeedsReboot(c.Facts) {
			reboots = append(reboots, resource.Reboot{Host: h.Name})
		}
	}
	if len(reboots) == 0 {
		return nil
	}
	return []engine.Wave{{Resources: reboots, Reboots: true}}
}
