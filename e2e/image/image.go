// Package image builds container images from static binaries and imports them on hosts without a registry.
package image

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"maps"
	"os"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"clusterctl/provision/host"
)

// Pack returns an image whose only file is a binary, stored as /NAME. It runs as a non-root user.
func Pack(program, name string) (v1.Image, error) {
	data, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	var files bytes.Buffer
	w := tar.NewWriter(&files)
	if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o755, Size: int64(len(data))}); err != nil {
		return nil, err
	}
	if _, err := w.Write(data); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	return FromLayers(v1.Config{Entrypoint: []string{"/" + name}, User: "65532:65532"}, layer)
}

// FromLayers returns a linux/amd64 image.
func FromLayers(settings v1.Config, layers ...v1.Layer) (v1.Image, error) {
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err := mutate.AppendLayers(base, layers...)
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture = "linux", "amd64"
	config.Config = settings
	return mutate.ConfigFile(image, config)
}

// Archive returns an image as a tar file in the OCI layout.
func Archive(image v1.Image, reference string) ([]byte, error) {
	return ArchiveAll(map[string]v1.Image{reference: image})
}

// ArchiveAll returns images, given by reference, as one archive.
func ArchiveAll(images map[string]v1.Image) ([]byte, error) {
	root, err := os.MkdirTemp("", "clusterctl-image-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(root) }()
	path, err := layout.Write(root, empty.Index)
	if err != nil {
		return nil, err
	}
	for _, reference := range slices.Sorted(maps.Keys(images)) {
		if err := path.AppendImage(images[reference], layout.WithAnnotations(map[string]string{"io.containerd.image.name": reference})); err != nil {
			return nil, err
		}
	}
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	if err := w.AddFS(os.DirFS(root)); err != nil {
		return nil, err
	}
	return out.Bytes(), w.Close()
}

// Import loads an archive into the container runtime of a host.
func Import(ctx context.Context, h host.Host, archive []byte) error {
	const path = "/var/tmp/image.tar"
	sum := sha256.Sum256(archive)
	err := h.Put(ctx, host.File{
		Path: path, Mode: 0o600, Size: int64(len(archive)), SHA256: hex.EncodeToString(sum[:]),
		Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive)), nil },
	})
	if err != nil {
		return err
	}
	_, err = h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", "ctr --namespace k8s.io images import " + path + " && rm " + path}, Root: true})
	return err
}
