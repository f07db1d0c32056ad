package release

import "path"

// ImageName returns the name on a cluster's nodes of a bundled image with the given reference.
//
// Bundled images differ from upstream's, so new clusters keep them under clusterctl.local, where they cannot replace an
// image that a workload pulls. Clusters of Format1 keep the bundle's reference, because their pods may use it.
func (f Format) ImageName(reference string) string {
	if !f.CreatedSince(Format2) {
		return reference
	}
	return "clusterctl.local/" + path.Base(reference)
}
