package cluster

import (
	"io"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/bundle"
	"clusterctl/components/network"
	"clusterctl/components/offsite"
	"clusterctl/components/optional"
	"clusterctl/components/release"
	"clusterctl/components/renewal"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

// BundledRelease returns r with the component versions of a bundle's artifacts.
func BundledRelease(r release.Release, binaries map[string]components.Binary) release.Release {
	return r.WithVersions(func(artifact string) string { return binaries[artifact].Version })
}

// MissingArtifacts returns the artifacts that a spec needs and b lacks. A nil bundle lacks all of them.
func MissingArtifacts(s *spec.Cluster, b *bundle.Bundle) ([]string, error) {
	needed := append(release.Essential(), renewal.Component{}.Name())
	for _, p := range network.Of(s.Spec.Network).Programs {
		needed = append(needed, p.Name())
	}
	for _, o := range optional.Enabled(s) {
		needed = append(needed, o.Name)
	}
	if offsite.Prunes(s) {
		needed = append(needed, offsite.PruneName)
	}
	addons, err := addon.Of(s, 1)
	for _, a := range addons {
		needed = append(needed, a.Images...)
	}
	slices.Sort(needed)
	return slices.DeleteFunc(slices.Compact(needed), func(name string) bool {
		if b == nil {
			return false
		}
		_, ok := b.Artifact(name)
		return ok
	}), err
}

// bundleRecords describes the bundles that the cluster is planned with.
func (c *Model) BundleRecords() []state.BundleRecord {
	var out []state.BundleRecord
	add := func(kubernetes string, programs components.Programs) {
		for _, arch := range release.Architectures() {
			artifacts, publisher := map[string]state.ArtifactRecord{}, ""
			for name, b := range programs[arch] {
				publisher = b.Publisher
				artifacts[name] = state.ArtifactRecord{Version: b.Version, SHA256: b.SHA256, Size: b.Size, Reference: b.Reference, ImageDigest: b.ImageDigest}
			}
			if len(artifacts) > 0 {
				out = append(out, state.BundleRecord{Kubernetes: kubernetes, Arch: arch, Artifacts: artifacts, Publisher: publisher})
			}
		}
	}
	add(c.Release.Kubernetes, c.Programs)
	add(c.Release.FormerVersion(), c.FormerPrograms)
	for _, version := range slices.Sorted(maps.Keys(c.Held)) {
		add(version, c.Held[version].Programs)
	}
	return out
}

// RecordedManifest returns the manifest of a bundle that the state records as applied.
func RecordedManifest(id state.Identity, kubernetes, arch string) (bundle.Manifest, bool) {
	m := bundle.Manifest{Schema: bundle.Schema, Kubernetes: kubernetes, OS: "linux", Arch: arch}
	links := map[string][]string{}
	r, _ := release.Nearest(kubernetes) // No record has an invalid version.
	for _, c := range r.Components {
		for _, a := range c.Artifacts {
			links[a.Name] = a.Links
		}
	}
	for _, record := range id.Bundles {
		if record.Kubernetes != kubernetes || record.Arch != arch {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(record.Artifacts)) {
			a, kind := record.Artifacts[name], release.Binary
			if a.Reference != "" {
				kind = release.Image
			}
			m.Artifacts = append(m.Artifacts, bundle.Artifact{Name: name, Kind: kind, Version: a.Version, SHA256: a.SHA256, Size: a.Size,
				Links: links[name], Reference: a.Reference, ImageDigest: a.ImageDigest})
		}
		return m, true
	}
	return m, false
}

// Unbuilt are the artifacts of a release as they are known without a bundle: enough to look at hosts, and
// to take things off them.
func Unbuilt(rel release.Release) map[string]components.Binary {
	out := map[string]components.Binary{}
	for _, c := range rel.Components {
		for _, a := range c.Artifacts {
			out[a.Name] = components.Binary{Name: a.Name, Version: c.Version, Reference: a.Image.Reference}
		}
	}
	return out
}

// Binaries are the bundle's artifacts as components see them.
func Binaries(b *bundle.Bundle) map[string]components.Binary {
	out, publisher := map[string]components.Binary{}, b.Publisher()
	for _, a := range b.Artifacts() {
		out[a.Name] = components.Binary{
			Name: a.Name, Version: a.Version, SHA256: a.SHA256, Size: a.Size, Reference: a.Reference, ImageDigest: a.ImageDigest,
			Publisher: publisher, Open: func() (io.ReadCloser, error) { return b.Open(a) },
		}
	}
	return out
}
