package bundle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Files gives the manifest and the bill of materials as they were written.
func (b *Bundle) Files() (manifest, sbom []byte, err error) {
	dir := b.store.bundle(bundleName(b.Kubernetes, b.OS, b.Arch))
	manifest, err = os.ReadFile(filepath.Join(dir, manifestFile))
	if err != nil {
		return nil, nil, err
	}
	sbom, err = os.ReadFile(filepath.Join(dir, b.SBOM.Name))
	return manifest, sbom, err
}

// Origin is the digest under which the bundle was received; empty: it was built here, or nobody has said it.
func (b *Bundle) Origin() string {
	text, _ := os.ReadFile(b.store.origin(b.digest))
	return string(text)
}

// ComesFrom remembers under which digest a bundle was received.
func (b *Bundle) ComesFrom(digest string) error {
	return errors.Join(writeFile(b.store.origin(b.digest), []byte(digest)), b.SetPublisher(""))
}

// Publisher returns the repository from which a release pulled the bundle by default, or "" if a user chose the bundle.
func (b *Bundle) Publisher() string {
	if b.digest == "" {
		return b.publisher
	}
	text, _ := os.ReadFile(b.store.origin(b.digest + ".publisher"))
	return string(text)
}

// SetPublisher stores the value of Publisher. ComesFrom resets it.
func (b *Bundle) SetPublisher(repository string) error {
	if repository == b.Publisher() {
		return nil
	}
	return writeFile(b.store.origin(b.digest+".publisher"), []byte(repository))
}

// Receive stores a bundle that was built elsewhere: its two files as they were written there, and each artifact that the
// store lacks as open gives it. Whatever has another digest than the manifest says is refused, and is nowhere then.
func Receive(ctx context.Context, dir string, manifest, sbom []byte, open func(Artifact) (io.ReadCloser, error)) (*Bundle, error) {
	var m Manifest
	if err := json.Unmarshal(manifest, &m); err != nil {
		return nil, fmt.Errorf("cannot read the manifest: %w", err)
	}
	name := bundleName(m.Kubernetes, m.OS, m.Arch)
	if m.Schema != Schema || m.SBOM.Name != sbomFile || !filepath.IsLocal(name) || filepath.Base(name) != name {
		return nil, fmt.Errorf("invalid bundle: the manifest does not conform to schema %s", Schema)
	}
	if sha256Hex(sbom) != m.SBOM.SHA256 {
		return nil, errors.New("the SBOM does not match the digest in the bundle's manifest")
	}
	s := store(dir)
	for _, a := range m.Artifacts {
		if err := s.receive(ctx, a, open); err != nil {
			return nil, fmt.Errorf("artifact %s: %w", a.Name, err)
		}
	}
	if err := writeFile(filepath.Join(s.bundle(name), sbomFile), sbom); err != nil {
		return nil, err
	}
	if err := writeFile(filepath.Join(s.bundle(name), manifestFile), manifest); err != nil { // the last: it makes the bundle
		return nil, err
	}
	return Open(dir, m.Kubernetes, m.OS, m.Arch)
}

func (s store) receive(ctx context.Context, a Artifact, open func(Artifact) (io.ReadCloser, error)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if len(a.SHA256) != len(sha256Hex(nil)) || filepath.Base(a.SHA256) != a.SHA256 {
		return fmt.Errorf("%q is not a valid digest", a.SHA256)
	}
	if s.holds(a.SHA256, a.Size) == nil {
		return nil
	}
	if err := os.MkdirAll(filepath.Join(string(s), "tmp"), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Join(string(s), "tmp"), "received-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // gone already when all went well
	content, err := open(a)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	defer content.Close()
	_, err = io.Copy(f, io.LimitReader(content, a.Size+1))
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	sha, size, err := digest(f.Name())
	if err != nil {
		return err
	}
	if size < a.Size {
		return fmt.Errorf("the file is truncated: received %d of %d bytes", size, a.Size)
	}
	if sha != a.SHA256 || size != a.Size {
		return errors.New("the file does not match the digest in the bundle's manifest")
	}
	_, _, err = s.add(f.Name(), a.mode())
	return err
}
