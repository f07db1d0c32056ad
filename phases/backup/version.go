package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/go-version"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/components/release"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
	"clusterctl/provision/host"
)

// Version returns the Kubernetes version that a backup's data belongs to, or nil if that is unknown.
//
// Hosts and etcdctl do not record it. Then it is the version of the newest kubelet in the data, or that of an upgrade
// which has started. Earlier releases did not mark that start. An upgrade starts with etcd,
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
		wrote, storage = duringUpgrade(data.newestKubelet(), data.upgrade), data.storage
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

// duringUpgrade returns the target of an upgrade if it is a later minor version than the one that was seen.
func duringUpgrade(seen *version.Version, target string) *version.Version {
	if v, err := version.NewSemver(target); err == nil && (seen == nil || release.Minor(v) > release.Minor(seen)) {
		return v
	}
	return seen
}

// MarkUpgrade records in etcd that the data may from now on belong to the version that the run installs.
func MarkUpgrade(ctx context.Context, e *access.Clients) error {
	var errs []error
	for _, name := range e.EtcdNames() {
		dial, cred, err := e.EtcdOn(name)
		if err == nil {
			err = etcdapi.SetVersion(ctx, dial, cred, e.Cluster.Release.Of("kubelet").Kubernetes) // An emulating API server writes the data of this version.
		}
		if err == nil {
			return nil
		}
		errs = append(errs, host.At(name, err))
	}
	return fmt.Errorf("cannot record the upgrade in etcd: %w", errors.Join(errs...))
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
