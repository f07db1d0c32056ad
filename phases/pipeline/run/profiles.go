package run

import (
	"context"

	"clusterctl/phases/model/observe"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
)

// recordProfiles has the hosts of a healthy cluster store their profiles, with which doctor compares them later.
// A host that fails to do so keeps its previous record, and does not fail the run.
func (r *Run) recordProfiles(ctx context.Context) {
	if r.addonError != nil {
		return
	}
	c := r.Env.Cluster
	_ = fanout.Each(ctx, r.Parallel, c.InScope(c.Inventory.Hosts), func(_ int, h inventory.Host) error {
		if handle, err := r.Env.Hosts.Get(h.Name); err == nil {
			_ = observe.RecordProfile(ctx, handle)
		}
		return nil
	})
}
