package spec

import "cmp"

// Revisions of the cloud integration. Revision 1 opts out of what revision 2 adds.
const (
	CloudRevision1 = 1
	CloudRevision2 = 2
)

// HasCloudRevision reports whether the provider is a cloud with the given revision or a later one. A spec without a
// revision has the newest.
func (p Provider) HasCloudRevision(revision int) bool {
	return p.Cloud() != nil && cmp.Or(p.Cloud().Revision, CloudRevision2) >= revision
}
