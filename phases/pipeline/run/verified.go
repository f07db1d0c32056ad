package run

import (
	"fmt"
	"slices"

	"clusterctl/components/bundle"
	"clusterctl/phases/backup"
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

// ShareBundles copies the verified bundles to the backup bucket, so that they survive the loss of all hosts and of this
// machine. It tries once, and a failure is a warning. A spec with a bundle registry needs no copy.
func (r *Run) ShareBundles() {
	if r.sharedBundles || !r.RequiresOffSite() || len(r.State.Sealed.Recipients) == 0 || r.Spec.Spec.Bundle != nil || r.Spec.Spec.Provider.Local != nil {
		return
	}
	r.sharedBundles = true
	for _, b := range r.Bundles.Opened() {
		if b.Digest() == "" || r.Model().Programs[b.Arch] == nil {
			continue
		}
		err := backup.CopyBundle(r.Copies, b, func() {
			r.Screen.Note("bundle", fmt.Sprintf("copying the Kubernetes %s bundle to %v", b.Kubernetes, r.Copies))
		})
		if err != nil {
			r.Screen.Warn("bundle", "cannot copy the bundle to the backup bucket", err)
		}
	}
}
