// Package transport brings bundles from the machine that built them to others: through a registry, or as a file. Either
// way a bundle is an OCI artifact: one machine builds, and everybody else begins in seconds.
package transport

import (
	"archive/tar"
	"cmp"
	"context"
	"crypto"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/specs-go"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content"
	"oras.land/oras-go/v2/content/oci"
	"oras.land/oras-go/v2/errdef"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/provision/file"
)

// Types of the artifact and its parts.
const (
	artifactType = "application/vnd.clusterctl.bundle.v1"
	configType   = "application/vnd.clusterctl.bundle.manifest.v1+json"
	plainType    = "application/vnd.clusterctl.artifact.v1"
	zstdType     = "application/vnd.clusterctl.artifact.v1+zstd"
	sbomType     = "application/vnd.cyclonedx+json"
)

// Trust is why a bundle is taken: its builder has signed it, or its digest is known. One of both is needed.
type Trust struct {
	Key    crypto.PublicKey // nil: no signature is looked for
	Digest digest.Digest    // of what the reference names; empty: any
}

// Store puts a bundle, signed with a key where there is one, into a registry or an OCI layout under a tag, beside those of
// other architectures that the tag has. It returns the digest that the tag has then.
func Store(ctx context.Context, b *bundle.Bundle, to oras.Target, tag string, key crypto.Signer) (digest.Digest, error) {
	manifest, err := pack(ctx, b, to)
	if err != nil {
		return "", err
	}
	if key != nil {
		if err := attach(ctx, b, to, manifest, key); err != nil {
			return "", err
		}
	}
	index, err := indexAt(ctx, to, tag)
	if err != nil {
		return "", err
	}
	manifest.Platform = &ocispec.Platform{OS: b.OS, Architecture: b.Arch}
	manifests := []ocispec.Descriptor{manifest}
	for _, other := range index.Manifests {
		if p := other.Platform; p != nil && (p.OS != b.OS || p.Architecture != b.Arch) {
			manifests = append(manifests, other)
		}
	}
	text, err := json.Marshal(ocispec.Index{
		Versioned: specs.Versioned{SchemaVersion: 2}, MediaType: ocispec.MediaTypeImageIndex, ArtifactType: artifactType, Manifests: manifests,
	})
	if err != nil {
		return "", err
	}
	root, err := oras.TagBytes(ctx, to, ocispec.MediaTypeImageIndex, text, tag)
	return root.Digest, err
}

// indexAt returns what a tag has; nothing where there is no such tag.
func indexAt(ctx context.Context, at oras.ReadOnlyTarget, tag string) (ocispec.Index, error) {
	var index ocispec.Index
	root, text, err := oras.FetchBytes(ctx, at, tag, oras.DefaultFetchBytesOptions)
	if errors.Is(err, errdef.ErrNotFound) {
		return index, nil
	}
	if err == nil && root.MediaType != ocispec.MediaTypeImageIndex {
		err = fmt.Errorf("tag %s already exists and is not a bundle (media type %s)", tag, root.MediaType)
	}
	if err == nil {
		err = json.Unmarshal(text, &index)
	}
	return index, err
}

// pack writes a bundle as one artifact: its manifest is the configuration, and each program is a layer, compressed.
func pack(ctx context.Context, b *bundle.Bundle, to oras.Target) (ocispec.Descriptor, error) {
	manifest, sbom, err := b.Files()
	if err != nil {
		return ocispec.Descriptor{}, err
	}
	config, err := oras.PushBytes(ctx, to, configType, manifest)
	if err != nil {
		return ocispec.Descriptor{}, err
	}
	materials, err := oras.PushBytes(ctx, to, sbomType, sbom)
	if err != nil {
		return ocispec.Descriptor{}, err
	}
	materials.Annotations = map[string]string{ocispec.AnnotationTitle: b.SBOM.Name}
	layers := []ocispec.Descriptor{materials}
	for _, a := range b.Artifacts() {
		layer, err := packArtifact(ctx, b, a, to)
		if err != nil {
			return ocispec.Descriptor{}, fmt.Errorf("cannot pack %s: %w", a.Name, err)
		}
		layers = append(layers, layer)
	}
	return oras.PackManifest(ctx, to, oras.PackManifestVersion1_1, artifactType, oras.PackManifestOptions{
		ConfigDescriptor: &config, Layers: layers,
		ManifestAnnotations: map[string]string{ocispec.AnnotationCreated: "1970-01-01T00:00:00Z"}, // the same bundle, the same digest
	})
}

// packArtifact adds a layer, unless it is there; images are compressed already.
func packArtifact(ctx context.Context, b *bundle.Bundle, a bundle.Artifact, to oras.Target) (ocispec.Descriptor, error) {
	layer := ocispec.Descriptor{MediaType: plainType, Annotations: map[string]string{ocispec.AnnotationTitle: a.Name}}
	path := b.Path(a)
	if a.Kind == release.Binary {
		compressed, err := compress(path)
		if err != nil {
			return layer, err
		}
		defer os.Remove(compressed)
		layer.MediaType, path = zstdType, compressed
	}
	f, err := os.Open(path)
	if err != nil {
		return layer, err
	}
	defer f.Close()
	if layer.Digest, err = digest.FromReader(f); err != nil {
		return layer, err
	}
	if layer.Size, err = f.Seek(0, io.SeekCurrent); err != nil {
		return layer, err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return layer, err
	}
	if there, err := to.Exists(ctx, layer); there || err != nil {
		return layer, err
	}
	return layer, to.Push(ctx, layer, f)
}

func compress(path string) (string, error) {
	from, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer from.Close()
	to, err := os.CreateTemp("", "clusterctl-artifact-")
	if err != nil {
		return "", err
	}
	z, err := zstd.NewWriter(to, zstd.WithEncoderConcurrency(1)) // several give other bytes
	if err != nil {
		return "", err
	}
	_, err = io.Copy(z, from)
	if err := errors.Join(err, z.Close(), to.Close()); err != nil {
		return "", errors.Join(err, os.Remove(to.Name()))
	}
	return to.Name(), nil
}

// attach adds a signature that refers to a manifest.
func attach(ctx context.Context, b *bundle.Bundle, to oras.Target, manifest ocispec.Descriptor, key crypto.Signer) error {
	text, err := sign(stated(b, manifest.Digest), key)
	if err != nil {
		return err
	}
	layer, err := oras.PushBytes(ctx, to, signatureType, text)
	if err != nil {
		return err
	}
	_, err = oras.PackManifest(ctx, to, oras.PackManifestVersion1_1, signatureType, oras.PackManifestOptions{Subject: &manifest, Layers: []ocispec.Descriptor{layer}})
	return err
}

// Wanted is which bundle is looked for. What a tag has may be signed, and be another one.
type Wanted struct {
	Kubernetes string // with v; empty: whatever version it is
	Arch       string
}

// Fetch stores a bundle in a directory, from a registry or an OCI layout.
func Fetch(ctx context.Context, from oras.ReadOnlyGraphTarget, reference string, want Wanted, trust Trust, dir string) (*bundle.Bundle, error) {
	root, manifest, err := trusted(ctx, from, reference, want.Arch, trust)
	if err != nil {
		return nil, err
	}
	b, err := receive(ctx, from, manifest, want, dir)
	if err == nil {
		err = b.ComesFrom(root.Digest.String())
	}
	return b, err
}

// Describe verifies a bundle like Fetch, but downloads only its manifest and stores nothing.
func Describe(ctx context.Context, from oras.ReadOnlyGraphTarget, reference string, want Wanted, trust Trust, dir string) (*bundle.Bundle, error) {
	_, manifest, err := trusted(ctx, from, reference, want.Arch, trust)
	if err != nil {
		return nil, err
	}
	_, is, _, err := read(ctx, from, manifest)
	if err != nil {
		return nil, err
	}
	if err := want.check(is); err != nil {
		return nil, err
	}
	return bundle.DescribeRemote(dir, is), nil
}

// trusted resolves a reference to the manifest for an architecture, and verifies its digest or signature.
func trusted(ctx context.Context, from oras.ReadOnlyGraphTarget, reference, arch string, trust Trust) (root, manifest ocispec.Descriptor, err error) {
	if root, err = from.Resolve(ctx, reference); err != nil {
		return root, manifest, err
	}
	if trust.Digest != "" && root.Digest != trust.Digest {
		return root, manifest, fmt.Errorf("bundle digest mismatch: got %s, expected %s", root.Digest, trust.Digest)
	}
	if manifest, err = platform(ctx, from, root, arch); err == nil && trust.Key != nil {
		err = checkSignatures(ctx, from, manifest, trust.Key)
	}
	return root, manifest, err
}

func (want Wanted) check(is bundle.Manifest) error {
	if is.Arch != want.Arch || want.Kubernetes != "" && is.Kubernetes != want.Kubernetes {
		return fmt.Errorf("the bundle has Kubernetes %s for %s, expected %s for %s", is.Kubernetes, is.Arch, cmp.Or(want.Kubernetes, is.Kubernetes), want.Arch)
	}
	return nil
}

// platform chooses the bundle for an architecture.
func platform(ctx context.Context, from oras.ReadOnlyTarget, root ocispec.Descriptor, arch string) (ocispec.Descriptor, error) {
	if root.MediaType != ocispec.MediaTypeImageIndex {
		return root, nil // the digest names one alone
	}
	text, err := content.FetchAll(ctx, from, root)
	if err != nil {
		return root, err
	}
	var index ocispec.Index
	if err := json.Unmarshal(text, &index); err != nil {
		return root, err
	}
	var others []string
	for _, m := range index.Manifests {
		if m.Platform == nil {
			continue
		}
		if m.Platform.Architecture == arch {
			return m, nil
		}
		others = append(others, m.Platform.Architecture)
	}
	return root, &NoneForError{Arch: arch, There: others}
}

// NoneForError says that a place has bundles, and none for an architecture.
type NoneForError struct {
	Arch  string
	There []string
}

func (e *NoneForError) Error() string {
	return fmt.Sprintf("there is no bundle for %s, only for %s", e.Arch, strings.Join(e.There, ", "))
}

// checkSignatures looks for one of the key.
func checkSignatures(ctx context.Context, from oras.ReadOnlyGraphTarget, manifest ocispec.Descriptor, key crypto.PublicKey) error {
	referring, err := from.Predecessors(ctx, manifest)
	if err != nil {
		return fmt.Errorf("cannot list signatures: %w", err)
	}
	found := 0
	for _, r := range referring {
		if r.MediaType != ocispec.MediaTypeImageManifest {
			continue
		}
		parts, err := content.Successors(ctx, from, r)
		if err != nil {
			return err
		}
		for _, part := range parts {
			if part.MediaType != signatureType {
				continue
			}
			found++
			text, err := content.FetchAll(ctx, from, part)
			if err != nil {
				return err
			}
			if vouches(text, key, manifest.Digest) {
				return nil
			}
		}
	}
	if found == 0 {
		return errors.New("the bundle is not signed")
	}
	return errors.New("the bundle's signature does not match the trusted public key")
}

// receive takes a bundle whose manifest is trusted: that has the digests of all else.
func receive(ctx context.Context, from oras.ReadOnlyTarget, manifest ocispec.Descriptor, want Wanted, dir string) (*bundle.Bundle, error) {
	m, is, config, err := read(ctx, from, manifest)
	if err != nil {
		return nil, err
	}
	layers := map[string]ocispec.Descriptor{}
	var sbom []byte
	for _, l := range m.Layers {
		if layers[l.Annotations[ocispec.AnnotationTitle]] = l; l.MediaType == sbomType {
			if sbom, err = content.FetchAll(ctx, from, l); err != nil {
				return nil, err
			}
		}
	}
	if err := want.check(is); err != nil {
		return nil, err
	}
	return bundle.Receive(ctx, dir, config, sbom, func(a bundle.Artifact) (io.ReadCloser, error) {
		l, ok := layers[a.Name]
		if !ok {
			return nil, errors.New("the bundle lists this file but does not contain it")
		}
		return open(ctx, from, l)
	})
}

// read returns the manifest of an artifact, and that of the bundle which it is: its configuration, also as it was written.
func read(ctx context.Context, from content.Fetcher, manifest ocispec.Descriptor) (m ocispec.Manifest, is bundle.Manifest, config []byte, err error) {
	text, err := content.FetchAll(ctx, from, manifest)
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err == nil && m.ArtifactType != artifactType {
		found := "no artifact type"
		if m.ArtifactType != "" {
			found = fmt.Sprintf("artifact type %q", m.ArtifactType)
		}
		err = fmt.Errorf("the requested OCI artifact is not a bundle: its manifest has %s", found)
	}
	if err == nil {
		config, err = content.FetchAll(ctx, from, m.Config)
	}
	if err == nil {
		err = json.Unmarshal(config, &is)
	}
	return m, is, config, err
}

// open gives a layer's content as it was before it was packed.
func open(ctx context.Context, from content.Fetcher, l ocispec.Descriptor) (io.ReadCloser, error) {
	packed, err := from.Fetch(ctx, l)
	if err != nil || l.MediaType != zstdType {
		return packed, err
	}
	z, err := zstd.NewReader(packed, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, errors.Join(err, packed.Close())
	}
	return unpacked{z.IOReadCloser(), packed}, nil
}

type unpacked struct {
	io.ReadCloser
	packed io.Closer
}

func (u unpacked) Close() error { return errors.Join(u.ReadCloser.Close(), u.packed.Close()) }

// Export writes a bundle to a file: an OCI layout in a tar archive.
func Export(ctx context.Context, b *bundle.Bundle, path string, key crypto.Signer) error {
	dir, err := os.MkdirTemp(filepath.Dir(path), ".clusterctl-export-")
	if err != nil {
		return err
	}
	defer file.RemoveTree(dir)
	layout := filepath.Join(dir, "layout")
	to, err := oci.New(layout)
	if err != nil {
		return err
	}
	if _, err := Store(ctx, b, to, b.Kubernetes, key); err != nil {
		return err
	}
	archive := filepath.Join(dir, "archive")
	f, err := os.Create(archive)
	if err != nil {
		return err
	}
	w := tar.NewWriter(f)
	if err := errors.Join(w.AddFS(os.DirFS(layout)), w.Close(), f.Close(), file.Sync(archive)); err != nil {
		return err
	}
	return os.Rename(archive, path)
}

// Import stores the bundle of a file that Export has written.
func Import(ctx context.Context, path string, want Wanted, trust Trust, dir string) (*bundle.Bundle, error) {
	from, err := oci.NewFromTar(ctx, path)
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	var tags []string
	if err := from.Tags(ctx, "", func(found []string) error { tags = append(tags, found...); return nil }); err != nil {
		return nil, err
	}
	if len(tags) != 1 {
		return nil, fmt.Errorf("%s has %d bundles, expected one", path, len(tags))
	}
	return Fetch(ctx, from, tags[0], want, trust, dir)
}
