package backup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/zstd"

	"clusterctl/components/bundle"
	"clusterctl/components/release"
)

// artifactPrefix is where the backup bucket has the binaries and images that a restore onto new hosts needs.
const artifactPrefix = "bundles/"

func artifactObject(a bundle.Artifact) string { return artifactPrefix + a.SHA256 + ".zst" }

// LackingArtifacts returns the artifacts of a bundle that hosts may need and the bucket does not have.
func LackingArtifacts(in Copies, b *bundle.Bundle) ([]bundle.Artifact, error) {
	r, err := release.Nearest(b.Kubernetes)
	if err != nil {
		return nil, err
	}
	names, err := in.List(artifactPrefix)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(b.Artifacts(), func(a bundle.Artifact) bool {
		return r.PartOf(a.Name) == release.Conformance || slices.Contains(names, artifactObject(a))
	}), nil
}

// CopyBundle uploads the artifacts that the bucket lacks. It calls announce first if there are any.
func CopyBundle(to Copies, b *bundle.Bundle, announce func()) error {
	lacking, err := LackingArtifacts(to, b)
	if err != nil || len(lacking) == 0 {
		return err
	}
	announce()
	for _, a := range lacking {
		if err := uploadArtifact(to, b, a); err != nil {
			return fmt.Errorf("upload %s: %w", a.Name, err)
		}
	}
	return nil
}

func uploadArtifact(to Copies, b *bundle.Bundle, a bundle.Artifact) error {
	if err := b.Check(a); err != nil {
		return err
	}
	content, err := b.Open(a)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	f, err := os.CreateTemp("", "clusterctl-artifact-")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	compressed, err := zstd.NewWriter(f)
	if err == nil {
		_, err = io.Copy(compressed, content)
		err = errors.Join(err, compressed.Close())
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return to.Upload(artifactObject(a), f.Name())
}

// ArtifactIn returns the bucket's copy of an artifact.
func ArtifactIn(from Copies, a bundle.Artifact) bundle.Copy {
	return bundle.Copy{Place: from.String() + artifactObject(a), Open: func() (io.ReadCloser, error) {
		return piped(func(w io.Writer) error { return downloadArtifact(from, a, w) }), nil
	}}
}

func downloadArtifact(from Copies, a bundle.Artifact, to io.Writer) error {
	const compressionOverhead = 1 << 20
	switch size, err := from.Size(artifactObject(a)); {
	case err != nil:
		return err
	case size == 0:
		return errors.New("the object does not exist")
	case size > a.Size+compressionOverhead:
		return errors.New("the object is larger than the artifact")
	}
	dir, err := os.MkdirTemp("", "clusterctl-artifact-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path := filepath.Join(dir, "download")
	if err := from.Download(artifactObject(a), path); err != nil {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	content, err := zstd.NewReader(f)
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = io.Copy(to, content)
	return err
}

// piped returns what a function writes, and then its error. Closing the reader makes further writes fail.
func piped(write func(io.Writer) error) io.ReadCloser {
	r, w := io.Pipe()
	go func() { _ = w.CloseWithError(write(w)) }()
	return r
}
