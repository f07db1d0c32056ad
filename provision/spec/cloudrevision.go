package spec

import "cmp"

// Revisions of the cloud integration. A change that restarts pods or can affect workloads needs a new revision.
const (
	CloudRevision1 = 1
	CloudRevision2 = 2
)

// HasCloudRevision reports whether the provider is a cloud with the given revision or a later one. A spec without a
// revision describes a new cluster.
func (p Provider) HasCloudRevision(revision int) bool {
	return p.Cloud() != nil && cmp.Or(p.Cloud().Revision, CloudRevision2) >= revision
}
