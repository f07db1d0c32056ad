package inputs

import (
	"cmp"

	"clusterctl/components/release"
	"clusterctl/provision/spec"
)

// withCloudRevision returns the spec with the default revision of a cluster that has the given format.
func withCloudRevision(s *spec.Cluster, f release.Format) *spec.Cluster {
	if s.Spec.Provider.Cloud() == nil {
		return s
	}
	revision := spec.CloudRevision1
	if f.CreatedSince(release.Format5) {
		revision = spec.CloudRevision2
	}
	return s.WithCloud(func(c *spec.CloudSettings) { c.Revision = cmp.Or(c.Revision, revision) })
}
