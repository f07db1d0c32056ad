package backup

import (
	"slices"

	"github.com/hashicorp/go-version"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/components/release"
)

// Version returns the Kubernetes version that a backup's data belongs to, or nil if that is unknown.
//
// Hosts and etcdctl do not record it. Then it is the version of the newest kubelet in the data. An upgrade starts with etcd,
// so a backup from the middle of one may have a data format that only the next version can read. Then it is that version.
func Version(k Kept) *version.Version {
	var wrote *version.Version
	var storage string
	if k.Record != nil {
		wrote, _ = version.NewSemver(k.Record.Kubernetes) // nil if there is none
		storage = k.Record.Storage
	}
	if wrote == nil {
		data, _ := scan(k.Path) // Verify and Keys report a damaged file
		wrote, storage = data.newestKubelet(), data.storage
	}
	format, err := version.NewSemver(storage)
	if wrote == nil || err != nil || canRead(wrote.Original(), format) {
		return wrote
	}
	for _, later := range slices.Backward(release.Supported()) {
		if canRead(later, format) {
			return version.Must(version.NewSemver(later))
		}
	}
	return nil
}

// canRead reports whether the etcd of a Kubernetes version can read a data format.
func canRead(kubernetes string, format *version.Version) bool {
	r, err := release.Nearest(kubernetes)
	if err != nil {
		return false
	}
	etcd, err := version.NewSemver(r.Version("etcd"))
	return err == nil && release.Minor(etcd) >= release.Minor(format)
}

func (c contents) newestKubelet() (newest *version.Version) {
	for _, stored := range c.nodes {
		var node corev1.Node
		if _, _, err := scheme.Codecs.UniversalDeserializer().Decode(stored, nil, &node); err != nil {
			continue
		}
		if v, err := version.NewSemver(node.Status.NodeInfo.KubeletVersion); err == nil && (newest == nil || newest.LessThan(v)) {
			newest = v
		}
	}
	return newest
}
