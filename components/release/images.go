package release

import "path"

// ImageName returns the name on a cluster's nodes of a bundled image with the given reference.
//
// Bundled images differ from upstream's, so nodes keep them under clusterctl.local, where they cannot replace an
// image that a workload pulls.
func (f Format) ImageName(reference string) string {
	if f.Lacks(ImageNames) {
		return reference
	}
	return "clusterctl.local/" + path.Base(reference)
}
