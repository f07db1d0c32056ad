package cluster

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Dropped asks every node for the units by which an earlier spec connected pods and served services, and for their files.
func Dropped(c *Model) []resource.Resource {
	units, _ := network.Dropped(c.Spec.Spec)
	var out []resource.Resource
	for _, h := range c.Inventory.Nodes() {
		for _, unit := range units {
			out = append(out, resource.NoUnit{Host: h.Name, Name: unit + ".service"})
		}
		for _, path := range network.DroppedFiles(c.Spec.Spec) {
			out = append(out, resource.NoFile{Host: h.Name, Path: path})
		}
	}
	return out
}

// droppedFiles removes the files of units that the spec no longer has. It removes only files that clusterctl installed,
// and none while a unit with one of those names is running or enabled.
func (c *Model) droppedFiles(seen Snapshot) (out []resource.Resource) {
	inUse := map[string]bool{}
	for _, r := range Dropped(c) { // A host's units precede its files.
		key, fact := r.Key(), seen.Facts[r.Key()]
		switch {
		case !fact.Exists || fact == resource.Gone():
		case key.Kind == resource.KindNoUnit:
			inUse[key.Host] = true
		case !inUse[key.Host] && slices.Contains(seen.Reports[key.Host].Recorded, key.Name):
			out = append(out, r)
		}
	}
	return out
}

// keptNetwork: what connects pods or serves services is taken off no host whose pods use it, and another one beside it
// would meet its ports, devices and rules. These last until the host boots.
func (c *Model) keptNetwork() []finding.Finding {
	units, configs := network.Dropped(c.Spec.Spec)
	units = slices.DeleteFunc(units, func(unit string) bool { return c.Running.Of(unit) == "" })
	if len(units) == 0 {
		return nil
	}
	end := "systemctl disable --now " + strings.Join(units, " ")
	for _, file := range configs {
		end += " && rm -f " + remedy.Word(file)
	}
	return []finding.Finding{finding.Refusal(
		c.Spec.Path,
		fmt.Sprintf("the new spec.network would disable %s, but pods still depend on the current pod network", strings.Join(units, " and ")),
		remedy.Do("to keep the pods running, revert spec.network").
			Then("to apply the change anyway, which terminates all pods, run on each node").Run("sh", "-c", end+" && reboot").
			Then("then run").Run("clusterctl", "up", c.Spec.Path),
	)}
}
