package cli

import (
	"errors"
	"fmt"

	"clusterctl/components/bundle"
	"clusterctl/components/bundle/transport"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/remedy"
)

// recordedBundle describes a bundle with the checksums in the state, or returns nil if the state has none. If a recipient
// has verified them, the bundle gets its artifacts from the cluster. A local cluster needs the whole bundle for its hosts.
func (s *session) recordedBundle(kubernetes, arch string) (*bundle.Bundle, error) {
	id, _, err := s.State.Identity()
	m, recorded := cluster.RecordedManifest(id, kubernetes, arch)
	if err != nil || !recorded {
		return nil, err
	}
	dir, err := bundleDir(s.bundleDir)
	if err != nil {
		return nil, err
	}
	record, _ := installedBundle(id, kubernetes, arch)
	b := bundle.DescribePublished(dir, m, record.Publisher)
	if !id.HasVerified(record) || s.Spec.Spec.Provider.Local != nil {
		return b, nil
	}
	return s.WithClusterCopies(s.ctx, b)
}

// orFromCluster extends open with the bundle that the cluster runs, if that has all that the spec needs.
func (s *session) orFromCluster(open openBundle) openBundle {
	return func(kubernetes, arch string) (*bundle.Bundle, error) {
		b, missing := open(kubernetes, arch)
		if !s.lacksBundle(missing) {
			return b, missing
		}
		b, err := s.recordedBundle(kubernetes, arch)
		if b == nil || !b.HasCopies() {
			return nil, errors.Join(missing, err)
		}
		if lacks, err := cluster.MissingArtifacts(s.Spec, b); err != nil || len(lacks) > 0 {
			return nil, missing
		}
		return b, nil
	}
}

// lacksBundle reports whether err only says that this machine has no bundle. A failed download or signature check of the
// spec's bundle must not be hidden.
func (s *session) lacksBundle(err error) bool {
	return errors.As(err, new(*bundle.NotBuiltError)) && s.Spec.Spec.Bundle == nil
}

// allowRecordedBundle lets a command that installs nothing compare hosts with the digests in the registry's manifest,
// or else in the state, if this machine lacks the bundle.
func (s *session) allowRecordedBundle() {
	open := s.orPublished(s.bundlesOf(s.Spec, transport.Describe), false)
	s.useBundles(func(kubernetes, arch string) (*bundle.Bundle, error) {
		b, missing := open(kubernetes, arch)
		if !s.lacksBundle(missing) {
			return b, missing
		}
		b, err := s.recordedBundle(kubernetes, arch)
		if b == nil {
			return nil, errors.Join(missing, err)
		}
		if !b.HasCopies() {
			s.notice("", fmt.Sprintf("no local Kubernetes %s bundle for %s was found; comparing the hosts' binaries with the checksums saved in the cluster state", kubernetes, arch))
		}
		return b, nil
	})
}

// fallBackToRecordedBundle lets an emergency command continue with the checksums in the state if it cannot get the bundle.
// The check of the bundle still refuses a plan that would install a binary which this machine cannot get.
func (s *session) fallBackToRecordedBundle() {
	open := s.Bundles.Source
	s.useBundles(func(kubernetes, arch string) (*bundle.Bundle, error) {
		b, why := open(kubernetes, arch)
		if why == nil {
			return b, nil
		}
		if b, _ = s.recordedBundle(kubernetes, arch); b == nil { // The run reports an unreadable state.
			return nil, why
		}
		s.notice("", "continuing with the binaries that the hosts have: "+remedy.Explain(why).Merge().Cause)
		return b, nil
	})
}
