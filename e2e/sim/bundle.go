package sim

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing/fstest"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
	"clusterctl/components/resource"
)

// WriteBundle writes the manifest of a bundle whose programs and images are made up into the store dir, and returns
// the bundle. It is enough for hosts that have all of them.
func WriteBundle(dir, kubernetes, arch string) (*bundle.Bundle, error) {
	return writeBundle(dir, kubernetes, arch, func(*bundle.Artifact, []byte) error { return nil })
}

// WriteTinyBundle is WriteBundle with files of a few bytes, which can be installed.
func WriteTinyBundle(dir, kubernetes, arch string) (*bundle.Bundle, error) {
	blobs := filepath.Join(dir, "blobs", "sha256")
	return writeBundle(dir, kubernetes, arch, func(a *bundle.Artifact, content []byte) error {
		content, err := tiny(*a, arch, content)
		a.Size, a.CompressedSize, a.SHA256 = int64(len(content)), 0, resource.Sum(content)
		return errors.Join(err, os.MkdirAll(blobs, 0o700), os.WriteFile(filepath.Join(blobs, a.SHA256), content, 0o600))
	})
}

func writeBundle(dir, kubernetes, arch string, store func(*bundle.Artifact, []byte) error) (*bundle.Bundle, error) {
	rel, err := release.For(kubernetes)
	if err != nil {
		return nil, err
	}
	const system = "linux"
	m := bundle.Manifest{Schema: bundle.Schema, Kubernetes: kubernetes, OS: system, Arch: arch}
	for _, c := range rel.Components {
		m.Components = append(m.Components, bundle.Component{Name: c.Name, Version: c.Version})
		for _, a := range c.Artifacts {
			content := []byte(a.Name + " " + c.Version + " " + arch)
			sum := resource.Sum(content)
			one := bundle.Artifact{Name: a.Name, Component: c.Name, Version: c.Version, Kind: a.Kind, Links: a.Links,
				Reference: a.Image.Reference, Size: 1 << 20, CompressedSize: 1 << 19, SHA256: sum}
			if a.Kind == release.Image {
				one.ImageDigest = "sha256:" + sum
			}
			if err := store(&one, content); err != nil {
				return nil, err
			}
			m.Artifacts = append(m.Artifacts, one)
		}
	}
	text, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, kubernetes+"-"+system+"-"+arch, "manifest.json")
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		return nil, err
	}
	return bundle.Open(dir, kubernetes, system, arch)
}

// tiny returns an ELF header or an image without layers.
func tiny(a bundle.Artifact, arch string, label []byte) ([]byte, error) {
	if a.Kind != release.Image {
		machine := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch]
		header, err := binary.Append(nil, binary.LittleEndian, elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Type: uint16(elf.ET_EXEC), Machine: uint16(machine), Version: 1})
		return append(header, label...), err
	}
	// One document is the index, the manifest and the configuration.
	document := &fstest.MapFile{Data: fmt.Appendf(nil, `{"os": "linux", "architecture": %q, "config": {"digest": %q}, "manifests": [{"digest": %[2]q, "annotations": {"io.containerd.image.name": %q}}]}`,
		arch, a.ImageDigest, a.Reference)}
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	err := errors.Join(w.AddFS(fstest.MapFS{"index.json": document, "blobs/sha256/" + a.SHA256: document}), w.Close())
	return out.Bytes(), err
}
