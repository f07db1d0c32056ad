package survey

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/bundle"
	"clusterctl/phases/model/cluster"
)

// loadBundles returns all binaries that the hosts need, and reports whether they differ from those of the model.
func (s *survey) loadBundles() (cluster.Bundles, bool, error) {
	out, changed, err := s.loadReleases()
	if err != nil {
		return out, changed, err
	}
	added, err := s.loadHeld(&out)
	return out, changed || added, err
}

// loadReleases returns the binaries for every architecture of the hosts and for the release that the control plane
// emulates. It reports whether they differ from those of the model. Preflight reports an architecture without a bundle.
func (s *survey) loadReleases() (out cluster.Bundles, changed bool, err error) {
	c := s.Cluster
	out = cluster.Bundles{Programs: maps.Clone(c.Programs), Former: c.Release.Former, FormerPrograms: c.FormerPrograms}
	for name := range s.snapshot.Reports {
		arch := c.HostFacts(name).Arch
		if _, known := out.Programs[arch]; known || arch == "" || s.Bundle == nil {
			continue
		}
		binaries, err := s.Bundle(c.Release.Kubernetes, arch)
		if _, missing := errors.AsType[*bundle.NotBuiltError](err); missing {
			continue
		}
		if err != nil {
			return out, false, err
		}
		out.Programs[arch], changed = binaries, true
	}
	former, err := cluster.Former(c.Desired, c.Running, c.Emulating)
	if err != nil || former == nil && out.Former == nil || former != nil && former.Kubernetes == c.Release.FormerVersion() {
		return out, changed, err
	}
	out.Former, out.FormerPrograms = former, components.Programs{}
	if former == nil {
		return out, true, nil
	}
	for _, arch := range slices.Sorted(maps.Keys(out.Programs)) {
		if arch == "" { // The command needs no bundle.
			out.FormerPrograms[arch] = cluster.Unbuilt(*former)
			continue
		}
		if out.FormerPrograms[arch], err = s.Bundle(former.Kubernetes, arch); err != nil {
			return out, true, fmt.Errorf("cannot load the %s bundle, which spec.upgradePolicy.emulate needs for a rollback: %w", former.Kubernetes, err)
		}
		*former = cluster.BundledRelease(*former, out.FormerPrograms[arch])
	}
	return out, true, nil
}
