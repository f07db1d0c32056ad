package release

import (
	"slices"
	"strings"
)

// Patchable reports whether users may select another patch of the component. The others have no upstream, or follow the
// Kubernetes version.
func (c Component) Patchable() bool {
	return c.Module != "" && c.Module != KubernetesModule && c.Part != Conformance
}

// Releases reports whether upstream tags a module together with the component's own.
func (c Component) Releases(module string) bool {
	const etcd = "go.etcd.io/etcd/"
	return module == c.Module || strings.HasPrefix(c.Module, etcd) && strings.HasPrefix(module, etcd)
}

// At returns the component at another version, with the stamps, checks and image tags of that version.
func (c Component) At(version string) Component {
	old, plain := strings.TrimPrefix(c.Version, "v"), strings.TrimPrefix(version, "v")
	move := func(text string) string {
		if prefix, ok := strings.CutSuffix(text, old); ok {
			return prefix + plain
		}
		return text
	}
	c.Version, c.Artifacts = version, slices.Clone(c.Artifacts)
	for i := range c.Artifacts {
		a := &c.Artifacts[i]
		a.Stamps, a.Checks, a.Image.Reference = slices.Clone(a.Stamps), slices.Clone(a.Checks), move(a.Image.Reference)
		for j := range a.Stamps {
			a.Stamps[j].Value = move(a.Stamps[j].Value)
		}
		for j := range a.Checks {
			a.Checks[j].Want = move(a.Checks[j].Want)
		}
	}
	return c
}
