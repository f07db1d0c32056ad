package cloud

import (
	"context"
	"slices"
	"strings"
	"time"

	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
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

// needsPower reports whether a step would fail on a standby host.
func (k known) needsPower(s engine.Step) bool {
	if s.Op != engine.Update || !isHost(k, s) || stops(k, s) {
		return false
	}
	_, autoscaled := k.cluster.Spec.Autoscaled(s.Name)
	return autoscaled && slices.ContainsFunc(s.Fields, func(path string) bool {
		return slices.ContainsFunc(k.kind.powered, func(field string) bool { return within(path, field) })
	})
}

// responds reports whether a worker runs a command. An autoscaled host gets little time, because it is usually off.
func (k known) responds(ctx context.Context, h host.Host) bool {
	if _, autoscaled := k.cluster.Spec.Autoscaled(h.Name()); autoscaled {
		var cancel context.CancelFunc
		ctx, cancel = timescale.WithTimeout(ctx, 5*time.Second)
		defer cancel()
	}
	return works(ctx, h, inventory.Worker) == nil
}
