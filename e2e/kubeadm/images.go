package kubeadm

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"clusterctl/e2e/image"
)

// kubeadmPause is an alias of the bundle's pause image. kubeadm has no setting for this tag, which its preflight checks
// and the health check of "kubeadm upgrade" use.
const kubeadmPause = "registry.k8s.io/pause:3.10.2"

// olderKubeadmPause is that alias for kubeadm 1.34 and 1.35.
const olderKubeadmPause = "registry.k8s.io/pause:3.10.1"

// imageNames holds the references and tags that follow from the bundle's versions.
type imageNames struct {
	Pause, Flannel      string
	CoreDNSTag, EtcdTag string
}

func (c *Cluster) imageNames() (imageNames, error) {
	pause, errPause := c.artifact("pause-image")
	flannel, errFlannel := c.artifact("flanneld")
	dns, errDNS := c.artifact("coredns-image")
	etcd, errEtcd := c.artifact("etcd")
	return imageNames{
		Pause: pause.Reference, Flannel: "ghcr.io/flannel-io/flannel:" + flannel.Version,
		CoreDNSTag: dns.Version, EtcdTag: strings.TrimPrefix(etcd.Version, "v") + "-0",
	}, errors.Join(errPause, errFlannel, errDNS, errEtcd)
}

// writeArchives packs the images that the bundle lacks. The Kubernetes images share one layer.
func (c *Cluster) writeArchives(dir string) error {
	names, err := c.imageNames()
	if err != nil {
		return err
	}
	layers, err := c.layers(dir)
	if err != nil {
		return err
	}
	kubernetes := func(name string) string { return "registry.k8s.io/" + name + ":" + c.options.Version }
	worker := map[string][]v1.Layer{
		kubernetes("kube-proxy"): {layers["kubernetes"], layers["clusterctl-netfilter"]},
		names.Flannel:            {layers["clusterctl-netfilter"], layers["flanneld"], layers["cni-flannel"], layers[copyBinary]},
	}
	controlPlane := map[string][]v1.Layer{
		kubernetes("kube-apiserver"):            {layers["kubernetes"]},
		kubernetes("kube-controller-manager"):   {layers["kubernetes"]},
		kubernetes("kube-scheduler"):            {layers["kubernetes"]},
		"registry.k8s.io/etcd:" + names.EtcdTag: {layers["etcd"]},
	}
	maps.Copy(controlPlane, worker)
	return errors.Join(writeArchive(filepath.Join(dir, workerArchive), worker), writeArchive(filepath.Join(dir, controlPlaneArchive), controlPlane))
}

// layers returns a layer for each binary, by artifact name.
func (c *Cluster) layers(dir string) (map[string]v1.Layer, error) {
	cp, err := binaryLayer(filepath.Join(dir, copyBinary), []string{"cp"})
	if err != nil {
		return nil, err
	}
	layers := map[string]v1.Layer{copyBinary: cp}
	for name, commands := range map[string][]string{
		"kubernetes":           {"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"},
		"etcd":                 {"etcd", "etcdctl", "etcdutl"},
		"flanneld":             {"flanneld"},
		"cni-flannel":          {"flannel"},
		"clusterctl-netfilter": {"iptables", "iptables-restore", "iptables-save", "ip6tables", "ip6tables-restore", "ip6tables-save", "ipset", "nft"},
	} {
		a, err := c.artifact(name)
		if err != nil {
			return nil, err
		}
		if layers[name], err = binaryLayer(c.bundle.Path(a), commands); err != nil {
			return nil, err
		}
	}
	return layers, nil
}

// binaryLayer stores a binary in /usr/local/bin, with a hard link for each further command. It is not compressed, which
// speeds up the import.
func binaryLayer(source string, commands []string) (v1.Layer, error) {
	const bin = "usr/local/bin/"
	data, err := os.ReadFile(source)
	if err != nil {
		return nil, err
	}
	var content bytes.Buffer
	w := tar.NewWriter(&content)
	if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: bin + commands[0], Mode: 0o755, Size: int64(len(data))}); err != nil {
		return nil, err
	}
	if _, err := w.Write(data); err != nil {
		return nil, err
	}
	for _, command := range commands[1:] {
		if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeLink, Name: bin + command, Linkname: bin + commands[0], Mode: 0o755}); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return static.NewLayer(content.Bytes(), types.OCIUncompressedLayer), nil
}

func writeArchive(path string, layers map[string][]v1.Layer) error {
	images := map[string]v1.Image{}
	for reference, list := range layers {
		var err error
		if images[reference], err = image.FromLayers(v1.Config{Env: []string{"PATH=/usr/local/bin"}}, list...); err != nil {
			return fmt.Errorf("pack %s: %w", reference, err)
		}
	}
	archive, err := image.ArchiveAll(images)
	if err != nil {
		return err
	}
	return os.WriteFile(path, archive, 0o644)
}
