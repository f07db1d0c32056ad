package cluster

import (
	"cmp"
	"slices"

	"clusterctl/provision/inventory"
)

// ZoneRanks returns the position of each worker's zone in a rollout. Zones follow each other in the order of their first
// workers in the inventory, so a resumed run continues in the same zone. The workers without a zone count as one.
func (c *Model) ZoneRanks() map[string]int {
	zones, out := map[string]int{}, map[string]int{}
	for _, h := range c.Inventory.Workers() {
		zone := cmp.Or(c.Hosts[h.Name].Zone, h.Place.Zone)
		if _, known := zones[zone]; !known {
			zones[zone] = len(zones)
		}
		out[h.Name] = zones[zone]
	}
	return out
}

// ByZone returns the inventory's hosts with the workers in the order of ZoneRanks.
func (c *Model) ByZone() []inventory.Host {
	ranks := c.ZoneRanks()
	return slices.SortedStableFunc(slices.Values(c.Inventory.Hosts), func(a, b inventory.Host) int { return cmp.Compare(ranks[a.Name], ranks[b.Name]) })
}
