package survey

import (
	"fmt"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/phases/model/cluster"
)

// loadHeld adds the bundles of the pools that stay on an older version, for the architectures of their hosts. It reports
// whether the model lacks any of them.
func (s *survey) loadHeld(out *cluster.Bundles) (changed bool, err error) {
	desired := s.Cluster.Desired
	desired.Release.Former, out.Held = out.Former, map[string]cluster.HeldBundle{}
	if _, unbuilt := out.Programs[""]; unbuilt || s.Bundle == nil { // The command needs no bundle.
		return false, nil
	}
	for version, archs := range s.heldArchitectures(desired.HeldHosts(), out.Programs) {
		r, err := release.For(version)
		if err != nil {
			return false, err
		}
		held := cluster.HeldBundle{Programs: components.Programs{}}
		for _, arch := range archs {
			if held.Programs[arch], err = s.Bundle(version, arch); err != nil {
				return false, fmt.Errorf("cannot load the %s bundle, which the kubernetesVersion of a pool needs: %w", version, err)
			}
			changed = changed || s.Cluster.Held[version].Programs[arch] == nil
		}
		held.Release = cluster.BundledRelease(r, held.Programs.For(""))
		out.Held[version] = held
	}
	return changed, nil
}

// heldArchitectures returns the architectures that each version needs. If none of its hosts has reported, these are the
// architectures of the cluster's bundles.
func (s *survey) heldArchitectures(hosts map[string]string, programs components.Programs) map[string][]string {
	out := map[string][]string{}
	for name, version := range hosts {
		archs := out[version]
		if arch := s.Cluster.HostFacts(name).Arch; programs[arch] != nil && !slices.Contains(archs, arch) {
			archs = append(archs, arch)
		}
		out[version] = archs
	}
	for version, archs := range out {
		if len(archs) == 0 {
			out[version] = slices.Sorted(maps.Keys(programs))
		}
	}
	return out
}
