package cluster

import (
	"fmt"
	"maps"
	"slices"

	"clusterctl/components/release"
	"clusterctl/phases/observe"
	"clusterctl/phases/state"
)

// CheckFormat returns an error if the state belongs to a cluster that is too new for this clusterctl to change.
func CheckFormat(dir *state.Dir) error {
	id, _, err := dir.Identity()
	if err != nil {
		return err
	}
	if err := id.Format.Check(); err != nil {
		return fmt.Errorf("%v: %w", dir, err)
	}
	return nil
}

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
