package run

import (
	"slices"

	"clusterctl/components/bundle"
	"clusterctl/phases/storage/state"
)

// recordVerified stores the host keys and the bundles that this machine has verified, for operators who lack them.
func (r *Run) recordVerified() error {
	id, _, err := r.State.Identity()
	if err != nil {
		return err
	}
	var verified state.Verified
	if r.HostKeys != nil {
		verified.HostKeys = r.HostKeys(slices.Concat(r.Model().Known().Hosts, id.Uncleaned))
	}
	for _, record := range id.Bundles {
		isSource := func(b *bundle.Bundle) bool {
			return b.Digest() != "" && b.Kubernetes == record.Kubernetes && b.Arch == record.Arch
		}
		if id.HasVerified(record) || !r.Intent.WithoutBundle && slices.ContainsFunc(r.Bundles.Opened(), isSource) {
			verified.Bundles = append(verified.Bundles, record.Digest())
		}
	}
	return r.State.SaveVerified(verified)
}
