package cluster

import (
	"fmt"

	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/model/upgrade"
	"clusterctl/provision/remedy"
)

// Former is the release that the cluster comes from and that its control plane emulates; nil when the
// spec does not want it, or when there is nothing to go back to. What runs decides, and no file.
func Former(c Desired, running, emulating Versions) (*release.Release, error) {
	if !c.Spec.Spec.UpgradePolicy.Emulate {
		return nil, nil
	}
	if running.Of("kube-apiserver") == "" { // Only the nodes tell the version then.
		running = c.withoutHeld(running)
	}
	v, err := upgrade.Former(upgrade.Request{Running: running, Emulating: emulating, To: c.Release})
	if err != nil || v == "" {
		return nil, err
	}
	former, err := release.For(v)
	if err != nil {
		return nil, remedy.With(fmt.Errorf("spec.upgradePolicy.emulate requests rollback support, but this clusterctl cannot roll back to %s", v), remedy.Do("to continue without rollback support, set spec.upgradePolicy.emulate: false"))
	}
	return &former, nil
}

// FormerKubelets returns the units that tell Former the emulated patch version, even if a runbook does not change them.
func FormerKubelets(c *Model) (out []resource.Resource) {
	if !c.Spec.Spec.UpgradePolicy.Emulate {
		return nil
	}
	for _, h := range c.Inventory.Nodes() {
		out = append(out, resource.Unit{Host: h.Name, Name: "kubelet.service"})
	}
	return out
}
