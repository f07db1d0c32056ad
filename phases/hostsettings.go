package phases

import (
	"slices"

	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// HostSettingWaves installs the packages on all hosts before any unit restarts, and then applies the other settings.
func HostSettingWaves(c *cluster.Model) []engine.Wave {
	var records, packages, system []resource.Resource
	for _, h := range c.InScope(c.Inventory.Hosts) {
		config := hostconfig.Of(c.Node(h))
		later := filesWithReboot(c, h)
		packages = append(packages, config.Packages()...)
		system = append(system, slices.DeleteFunc(config.System(), func(r resource.Resource) bool {
			return slices.ContainsFunc(later, func(f resource.Resource) bool { return f.Key() == r.Key() })
		})...)
		if c.Node(h).Facts.Unconfirmed { // The plan has reported the rollback.
			records = append(records, resource.NoFile{Host: h.Name, Path: resource.TrialRecord})
		}
	}
	var waves []engine.Wave
	if len(records) > 0 {
		waves = append(waves, engine.Wave{Resources: records})
	}
	for _, resources := range [][]resource.Resource{packages, system} {
		if len(resources) > 0 {
			waves = append(waves, engine.Wave{Resources: resources, Guarded: true, Restarted: gate.StillHealthy, DisruptsNodes: c.APIResponded()})
		}
	}
	return waves
}

// filesWithReboot returns the files that a running host gets only just before its reboot. If they break the first host,
// no other host has them.
func filesWithReboot(c *cluster.Model, h inventory.Host) []resource.Resource {
	if len(c.Running[h.Name]) == 0 || c.Restore != nil || c.Adoption != nil {
		return nil
	}
	return hostconfig.Of(c.Node(h)).ReadAtBoot(c.Facts)
}

// rebootWaves reboots the hosts whose settings need it. It follows the kubelets, because a reboot drains and verifies nodes.
func rebootWaves(c *cluster.Model) []engine.Wave {
	var reboots []resource.Resource
	for _, h := range c.InScope(c.Inventory.Hosts) {
		if hostconfig.Of(c.Node(h)).NeedsReboot(c.Facts) {
			reboots = append(append(reboots, filesWithReboot(c, h)...), resource.Reboot{Host: h.Name})
		}
	}
	if len(reboots) == 0 {
		return nil
	}
	return []engine.Wave{{Resources: reboots, Reboots: true}}
}
