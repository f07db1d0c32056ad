package cluster

import (
	"cmp"

	"clusterctl/components/release"
	"clusterctl/provision/spec"
)

// newFormat returns the format record of a cluster that is created from the spec.
func newFormat(s *spec.Cluster) release.Format {
	f := release.NewFormat()
	if s.Spec.Provider.Cloud() != nil {
		f.Version, f.Created = max(f.Version, release.Format5), max(f.Created, release.Format5)
	}
	return f
}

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
