package cluster

import (
	"slices"

	"clusterctl/phases/model/observe"
)

// learnSchedulable keeps the control planes as schedulable as they are, unless the spec says otherwise. The hosts take
// precedence over the state, which may be an outdated copy. If they differ, the value that strands no pod wins.
func (c *Model) learnSchedulable(reports map[string]observe.Report) {
	var seen []bool
	for _, h := range slices.Concat(c.Inventory.ControlPlanes(), c.Before.ControlPlanes()) {
		if r := reports[h.Name]; r.Schedulable != nil && r.Identity.UID == c.Secrets.ClusterUID() {
			seen = append(seen, *r.Schedulable)
		}
	}
	if len(seen) > 0 {
		c.Spec = c.Spec.KeepingSchedulable(slices.Contains(seen, true))
	}
}
