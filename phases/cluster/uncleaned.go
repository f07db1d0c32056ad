package cluster

import (
	"cmp"
	"slices"

	"clusterctl/provision/inventory"
)

// StillUncleaned returns the removed SSH hosts that keep the cluster's components after this run, because they were
// unreachable. It is nil only if the cluster has never had one.
func (c *Model) StillUncleaned() []inventory.Host {
	known := c.Known()
	out := slices.DeleteFunc(slices.Clone(c.Uncleaned), func(h inventory.Host) bool {
		now, _ := known.Get(h.Name)
		return now.SSH.Address != ""
	})
	for _, l := range c.Leaving {
		reassigned := slices.ContainsFunc(c.Inventory.Hosts, func(h inventory.Host) bool { return takes(h, l.Host) })
		if l.Away && !reassigned && l.Host.SSH.Address != "" && !c.Spec.Spec.Provider.MakesHosts() {
			out = append(out, l.Host)
		}
	}
	slices.SortFunc(out, func(a, b inventory.Host) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// toClean returns the uncleaned hosts that the run was asked to remove again.
func (c *Model) toClean() []inventory.Host {
	return slices.DeleteFunc(slices.Clone(c.Uncleaned), func(h inventory.Host) bool { return !slices.Contains(c.Clean, h.Name) })
}
