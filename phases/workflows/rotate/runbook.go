package rotate

import (
	"iter"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/linux"
	"clusterctl/components/offsite"
	"clusterctl/components/renewal"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
)

// reissueRunbook replaces the certificates on the hosts and nothing else. The components reload them.
func reissueRunbook() []engine.Phase {
	return []engine.Phase{{Name: "certificates", Doc: "replace the certificates and their renewal schedule", Waves: certificateWaves}}
}

// certificateWaves follows the state and not the spec, which may add or remove components.
func certificateWaves(c *cluster.Model) ([]engine.Wave, error) {
	var all []resource.Resource
	for _, h := range c.InScope(c.Inventory.Hosts) {
		n := c.Node(h)
		identity, err := linux.Identity(n.Claim(), h.Name) // It makes the host reject older copies of the state.
		if err != nil {
			return nil, err
		}
		all = append(all, identity)
		for name := range installedLeaves(c, h.Name) {
			file, err := n.LeafFile(name)
			if err != nil {
				return nil, err
			}
			all = append(all, file)
		}
		schedule, err := renewal.Schedule(n, installedLeaves(c, h.Name))
		if err != nil {
			return nil, err
		}
		if hasFile(c, h.Name, renewal.StorePath) {
			all = append(all, schedule...)
		}
		uploads, err := uploadRecord(c, n)
		if err != nil {
			return nil, err
		}
		all = append(all, uploads...)
	}
	return []engine.Wave{{Resources: all}}, nil
}

// uploadRecord returns the configuration of a host's off-site uploads if only its count of rotations is outdated. Any other
// difference is a change of the spec.
func uploadRecord(c *cluster.Model, n components.Node) ([]resource.Resource, error) {
	if c.Spec.Spec.Etcd.BackupUpload == nil || !c.Inventory.RunsEtcd(n.Host) {
		return nil, nil
	}
	want, err := offsite.Config(n, etcd.BackupDir, c.Secrets.Turns())
	if err != nil {
		return nil, err
	}
	for turns := c.Secrets.Turns(); turns >= 0; turns-- {
		if earlier, err := offsite.Config(n, etcd.BackupDir, turns); err != nil || c.Facts == nil || c.Facts[want.Key()].Digest == earlier.Digest() {
			return []resource.Resource{want}, err
		}
	}
	return nil, nil
}

// hasFile is true for every file before the survey, so that all are observed.
func hasFile(c *cluster.Model, host, path string) bool {
	return c.Facts == nil || c.Facts[resource.File{Host: host, Path: path}.Key()].Exists
}

// installedLeaves leaves out the certificates that a paused or failed run has stored, but not yet installed.
func installedLeaves(c *cluster.Model, host string) iter.Seq2[string, pki.Leaf] {
	return func(yield func(string, pki.Leaf) bool) {
		for _, name := range slices.Sorted(maps.Keys(components.Certificates)) {
			if leaf, issued := c.Secrets.Leaf(host, name); issued && hasFile(c, host, components.Certificates[name].Path) && !yield(name, leaf) {
				return
			}
		}
	}
}
