package cloud

import (
	"slices"
	"strings"

	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"
)

// dataDisks returns the data disks of a host whose machine exists.
func (k known) dataDisks(host string) (out []inventory.DataDisk) {
	if k.cluster.Seen.Machines[host] == "" {
		return nil
	}
	for _, d := range k.cluster.Seen.Boot[host].DataDisks() {
		out = append(out, inventory.DataDisk{Name: d.Name, MountPath: d.MountPath, SizeGiB: d.SizeGiB})
	}
	return out
}

// poolDeletions returns the URNs of the pools' obsolete roles and accounts. Hosts use them until they are drained, so
// only Prune deletes them.
func poolDeletions(steps []engine.Step) []string {
	return urns(slices.DeleteFunc(slices.Clone(steps), func(s engine.Step) bool {
		return s.Op != engine.Delete || s.Type != layout.PoolType && !strings.Contains(s.Parent, layout.PoolType+"::")
	}))
}
