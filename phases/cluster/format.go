package cluster

import (
	"maps"
	"slices"

	"clusterctl/components/release"
	"clusterctl/phases/observe"
)

// resolveFormat decides which defaults the cluster has after the run. While an adoption is open, it gets no new ones.
func (c *Model) resolveFormat(reports map[string]observe.Report) {
	c.learnFormat(reports)
	if !c.Reversible() {
		c.NewDefaults = c.Format.Pending & c.Defaults
		c.Format.Pending &^= c.NewDefaults
	}
}

// learnFormat corrects the format record from the cluster's hosts, because the state may be an outdated or incomplete copy.
// A default counts as applied as soon as one host has recorded it.
func (c *Model) learnFormat(reports map[string]observe.Report) {
	kept, pending := release.AllDefaults, release.AllDefaults
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		id := reports[name].Identity
		if id.Format.Version == 0 || id.UID != c.Secrets.ClusterUID() {
			continue
		}
		if id.Format.Version > c.Format.Version {
			c.Format = id.Format
		}
		kept, pending = kept&id.Format.Kept, pending&id.Format.Pending
		c.Format.Created, c.Format.Kept, c.Format.Pending = id.Format.Created, kept, pending
	}
}
