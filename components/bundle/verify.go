package bundle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"clusterctl/components/release"
)

// Finding is one thing that is wrong with a bundle.
type Finding struct {
	Artifact string `json:"artifact"` // or the name of a file beside the manifest
	Problem  string `json:"problem"`
}

// Verify reads every blob again and asks every binary that this machine can
// run for its version. A bundle without findings is what its manifest says,
// and answers with the versions in it, whichever clusterctl built it. The program in an image was
// asked when it was built; the digest holds it since.
func Verify(ctx context.Context, b *Bundle) []Finding {
	r, err := release.Nearest(b.Kubernetes)
	if err != nil {
		return []Finding{{Artifact: manifestFile, Problem: err.Error()}}
	}
	return verify(ctx, b, r)
}

func verify(ctx context.Context, b *Bundle, r release.Release) []Finding {
	var findings []Finding
	found := func(name string, err error) {
		if err != nil {
			findings = append(findings, Finding{Artifact: name, Problem: err.Error()})
		}
	}
	listed := map[string]bool{}
	for _, a := range b.Manifest.Artifacts {
		listed[a.Name] = true
		found(a.Name, b.verifyArtifact(ctx, a, r))
	}
	for _, c := range r.Components {
		for _, a := range c.Artifacts {
			if !listed[a.Name] && slices.Contains(release.Essential(), a.Name) {
				found(a.Name, errors.New("the bundle lacks this required artifact"))
			}
		}
	}
	return append(findings, b.verifyFiles()...)
}

func (b *Bundle) verifyArtifact(ctx context.Context, a Artifact, r release.Release) error {
	if err := b.store.fits(a, b.OS, b.Arch); err != nil {
		return err
	}
	if a.Kind == release.Binary {
		c, want, ok := findArtifact(r, a)
		if !ok || b.Runnable() != nil { // see Unchecked
			return nil
		}
		return checkProgram(ctx, c.Name, want, b.Path(a), b.OS, b.Arch)
	}
	image, err := readImage(b.Path(a))
	if err != nil {
		return err
	}
	if image.reference != a.Reference {
		return fmt.Errorf("the image is %s, expected %s", image.reference, a.Reference)
	}
	if image.digest != a.ImageDigest {
		return fmt.Errorf("the image has the digest %s, expected %s", image.digest, a.ImageDigest)
	}
	return nil
}

// findArtifact returns the description of a bundle's artifact, at the version that the bundle has.
func findArtifact(r release.Release, have Artifact) (release.Component, release.Artifact, bool) {
	for _, c := range r.Components {
		for _, a := range c.At(have.Version).Artifacts {
			if a.Name == have.Name {
				return c, a, true
			}
		}
	}
	return release.Component{}, release.Artifact{}, false
}

// verifyFiles looks at the files beside the manifest.
func (b *Bundle) verifyFiles() []Finding {
	dir := b.store.bundle(bundleName(b.Kubernetes, b.OS, b.Arch))
	entries, err := os.ReadDir(dir)
	if err != nil {
		return []Finding{{Artifact: manifestFile, Problem: err.Error()}}
	}
	var findings []Finding
	for _, e := range entries {
		if e.Name() != manifestFile && e.Name() != b.SBOM.Name {
			findings = append(findings, Finding{Artifact: e.Name(), Problem: "the bundle manifest does not list this file"})
		}
	}
	sha, _, err := digest(filepath.Join(dir, b.SBOM.Name))
	if err != nil {
		return append(findings, Finding{Artifact: b.SBOM.Name, Problem: err.Error()})
	}
	if sha != b.SBOM.SHA256 {
		findings = append(findings, Finding{Artifact: b.SBOM.Name, Problem: fmt.Sprintf("its digest is %s, expected %s", sha, b.SBOM.SHA256)})
	}
	return findings
}

// Unchecked returns the binaries whose version Verify cannot check, each with the reason.
func Unchecked(b *Bundle) []Finding {
	r, _ := release.Nearest(b.Kubernetes) // Verify reports an invalid version
	cannotRun := b.Runnable()
	var out []Finding
	for _, a := range b.Manifest.Artifacts {
		switch _, _, known := findArtifact(r, a); {
		case a.Kind != release.Binary:
		case cannotRun != nil:
			out = append(out, Finding{a.Name, cannotRun.Error()})
		case !known:
			out = append(out, Finding{a.Name, "this binary is unknown to your clusterctl release"})
		}
	}
	return out
}
