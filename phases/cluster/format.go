package cluster

import (
	"maps"
	"slices"

	"clusterctl/components/release"
	"clusterctl/phases/observe"
)

// learnFormat corrects the format record from the cluster's hosts, because the state may be an outdated or incomplete copy.
func (c *Model) learnFormat(reports map[string]observe.Report) {
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		id := reports[name].Identity
		if id.UID != c.Secrets.ClusterUID() {
			continue
		}
		if id.Format.Version > c.Format.Version {
			c.Format = id.Format
		}
		if id.Format.Created >= release.Format1 {
			c.Format.Created = id.Format.Created
		}
	}
}
