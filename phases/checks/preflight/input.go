package preflight

import (
	"maps"
	"slices"

	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// InputOf returns the input for a surveyed cluster. It omits the skipped hosts, and those that cannot be checked.
func InputOf(c *cluster.Model, seen cluster.Snapshot, skipped []string) Input {
	inv, taken, masks := c.Inventory, c.Taken(), map[string][]string{}
	for _, h := range inv.Hosts {
		masks[h.Name] = c.Adoption.Host(h.Name).Masks
	}
	excluded := slices.Concat(skipped, c.KnownIsolated, c.Evicted)
	inv.Hosts = slices.DeleteFunc(c.Awake(inv.Hosts), func(h inventory.Host) bool {
		return c.Hosts[h.Name].Condition.Absent() || taken[h.Name] || slices.Contains(excluded, h.Name)
	})
	return Input{
		Spec:            c.Spec,
		Inventory:       inv,
		Reports:         seen.Reports,
		Errors:          seen.Errors,
		Hosts:           c.Hosts,
		IfLost:          c.IfLost,
		Facts:           c.Facts,
		ClusterUID:      c.Secrets.ClusterUID(),
		ClusterCA:       string(c.Secrets.Known(pki.ClusterCA)),
		EtcdClusterID:   c.Identity.EtcdClusterID,
		Replaced:        c.Replace.Host,
		Superseded:      c.Superseded(),
		CleanSuperseded: c.CleanSuperseded(c.Superseded()),
		EtcdReplaced:    c.Begun.Former,
		MissedRestore:   c.MissedRestore(),
		Restores:        c.Restore != nil,
		Need:            cluster.InstallSize(c),
		Installed:       cluster.Installed(c, c.Facts),
		Programs:        c.Programs,
		Format:          c.Format,
		Adopting:        c.Adoption != nil,
		Masks:           masks,
		Installs:        func(h inventory.Host) bool { return c.Installs(h, c.Facts) },
		Archs:           slices.Sorted(maps.Keys(c.Programs)),
	}
}
