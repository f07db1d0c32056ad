// Package bundle builds, reads and checks bundles. A bundle is all that
// clusterctl brings to a host for one Kubernetes version, operating system
// and architecture: programs and images built from the nested modules under
// components, a manifest with the digest of each, and a bill of materials.
package bundle

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

// Bundle is a built bundle in a store. It is read only and safe for concurrent use.
type Bundle struct {
	Manifest
	store  store
	digest string
	remote bool

	publisher string    // of a described bundle
	supplier  *supplier // see WithCopies; may be nil
}

// NotBuiltError says that the store has no such bundle; its text says how to
// make it.
type NotBuiltError struct{ Dir, Kubernetes, OS, Arch string }

func (e *NotBuiltError) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *NotBuiltError) Explain() remedy.Problems {
	return remedy.Problems{remedy.Problemf("no Kubernetes %s bundle for %s/%s was found in %s",
		e.Kubernetes, e.OS, e.Arch, e.Dir).With(remedy.Do("import one").Run("clusterctl", "bundle", "import", "FILE", "--key", "KEY").Then("or build it").Run(buildCommand(e.Dir, e.Kubernetes, e.Arch)...))}
}

// buildCommand makes a bundle, or what is missing or damaged of it.
func buildCommand(dir, kubernetes, arch string) remedy.Command {
	return remedy.Command{"clusterctl", "bundle", "build", "--kubernetes", kubernetes, "--arch", arch, "--bundle-dir", dir}
}

// Open reads the manifest of a bundle; Verify looks at its blobs. A bundle
// that is not there is a *NotBuiltError.
func Open(dir, kubernetes, goos, goarch string) (*Bundle, error) {
	kubernetes = "v" + strings.TrimPrefix(kubernetes, "v")
	b, err := read(store(dir), bundleName(kubernetes, goos, goarch))
	if errors.Is(err, os.ErrNotExist) {
		return nil, &NotBuiltError{Dir: dir, Kubernetes: kubernetes, OS: goos, Arch: goarch}
	}
	return b, err
}

// Describe returns a bundle that is known only from its manifest. Check reports each artifact that the store lacks.
func Describe(dir string, m Manifest) *Bundle { return &Bundle{Manifest: m, store: store(dir)} }

// DescribePublished is Describe for a bundle whose Publisher is known.
func DescribePublished(dir string, m Manifest, publisher string) *Bundle {
	return &Bundle{Manifest: m, store: store(dir), publisher: publisher}
}

// DescribeRemote returns a bundle whose artifacts are in a registry and were not downloaded. It is only good for planning.
func DescribeRemote(dir string, m Manifest) *Bundle {
	return &Bundle{Manifest: m, store: store(dir), remote: true}
}

// Remote reports whether the bundle came from DescribeRemote.
func (b *Bundle) Remote() bool { return b.remote }

func read(s store, name string) (*Bundle, error) {
	path := filepath.Join(s.bundle(name), manifestFile)
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	b := &Bundle{store: s, digest: sha256Hex(data)}
	err = json.Unmarshal(data, &b.Manifest)
	switch got := bundleName(b.Kubernetes, b.OS, b.Arch); {
	case err != nil:
	case b.Schema != Schema:
		err = fmt.Errorf("schema %q, expected %q", b.Schema, Schema)
	case got != name:
		err = fmt.Errorf("the manifest describes %s", got)
	}
	if err != nil {
		parts := strings.Split(name, "-") // version, which may have a pre-release suffix, system, architecture
		return nil, remedy.With(fmt.Errorf("cannot read %s: %w", path, err), remedy.Do("build the bundle again").Run(buildCommand(string(s), strings.Join(parts[:len(parts)-2], "-"), parts[len(parts)-1])...))
	}
	return b, nil
}

// List gives all bundles of a store, by name. A store that is not there is
// empty. The error joins what is wrong with the entries that cannot be read;
// the others are given all the same.
func List(dir string) ([]*Bundle, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "v*-*-*", manifestFile))
	if err != nil {
		return nil, err
	}
	var (
		bundles  []*Bundle
		problems []error
	)
	for _, path := range paths {
		b, err := read(store(dir), filepath.Base(filepath.Dir(path)))
		if err != nil {
			problems = append(problems, err)
			continue
		}
		bundles = append(bundles, b)
	}
	return bundles, errors.Join(problems...)
}

// Digest names the whole bundle: the SHA-256 of its manifest, lower-case hex.
func (b *Bundle) Digest() string { return b.digest }

// Artifact gives the artifact of that name. A binary is also found by a name
// that it is installed as: kubelet gives the artifact kubernetes.
func (b *Bundle) Artifact(name string) (Artifact, bool) {
	for _, a := range b.Manifest.Artifacts {
		if a.Name == name || slices.Contains(a.Links, name) {
			return a, true
		}
	}
	return Artifact{}, false
}

// Artifacts gives all artifacts in the order of the release table.
func (b *Bundle) Artifacts() []Artifact { return slices.Clone(b.Manifest.Artifacts) }

// Path is where an artifact's blob lies.
func (b *Bundle) Path(a Artifact) string { return b.store.blob(a.SHA256) }

// BuildCommand builds again what is missing or damaged of the bundle.
func (b *Bundle) BuildCommand() remedy.Command {
	return buildCommand(string(b.store), b.Kubernetes, b.Arch)
}

// Open gives an artifact's bytes.
func (b *Bundle) Open(a Artifact) (io.ReadCloser, error) {
	if err := b.Fetch(a); err != nil {
		return nil, err
	}
	f, err := os.Open(b.Path(a))
	if err != nil {
		return nil, remedy.With(fmt.Errorf("cannot open artifact %s: %w", a.Name, err), remedy.Do("build the bundle again").Run(b.BuildCommand()...))
	}
	return f, nil
}

func bundleName(kubernetes, goos, goarch string) string {
	return kubernetes + "-" + goos + "-" + goarch
}

func sha256Hex(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
