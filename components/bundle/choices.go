package bundle

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"
	"golang.org/x/mod/module"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// Pinned, as the version of a component or library in Options, returns to the version of the recipes.
const Pinned = "pinned"

// choices are the versions that a user has selected instead of those in the recipes.
type choices struct {
	components map[string]string // by name
	libraries  map[string]string // the lowest version, by module path
}

// older reports whether version a precedes b. It is false if either is not a version.
func older(a, b string) bool {
	x, errX := version.NewSemver(a)
	y, errY := version.NewSemver(b)
	return errX == nil && errY == nil && x.LessThan(y)
}

// SameMinor reports whether two versions differ only in their patch or pre-release.
func SameMinor(a, b string) bool {
	x, errX := version.NewSemver(a)
	y, errY := version.NewSemver(b)
	return errX == nil && errY == nil && release.Minor(x) == release.Minor(y)
}

// choose combines the earlier choices with the options, and moves the components to their chosen versions. all has the
// components of every part.
func (b *builder) choose(all release.Release) error {
	b.pins = map[string]string{}
	for _, c := range all.Components {
		b.pins[c.Name] = c.Version
		if c.Module == release.KubernetesModule {
			b.pins[c.Name] = all.Pinned
		}
	}
	b.chosen = b.earlierChoices(all)
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(b.options.Components)) {
		problems = append(problems, b.chooseComponent(all, name, b.options.Components[name]))
	}
	for _, path := range slices.Sorted(maps.Keys(b.options.Libraries)) {
		problems = append(problems, b.chooseLibrary(all, path, b.options.Libraries[path]))
	}
	for i, c := range b.release.Components {
		if v := b.chosen.components[c.Name]; v != "" {
			b.release.Components[i] = c.At(v)
		}
	}
	return errors.Join(problems...)
}

// earlierChoices returns the choices of the bundle that is rebuilt. A new bundle gets the security fixes that other bundles
// in the store were given, so that an upgrade does not undo them. A choice ends when the pinned version overtakes it.
func (b *builder) earlierChoices(all release.Release) choices {
	out := choices{map[string]string{}, map[string]string{}}
	sources, own := b.earlierBundles(all.Kubernetes)
	keepNewest := func(into map[string]string, c Component) {
		if into[c.Name] == "" || older(into[c.Name], c.Version) {
			into[c.Name] = c.Version
		}
	}
	for _, source := range sources {
		for _, c := range source.Components {
			pin := b.pins[c.Name]
			switch {
			case c.Pinned == "" || c.Version == pin:
			case SameMinor(c.Version, pin) && (older(pin, c.Version) || source == own && c.Pinned == pin):
				keepNewest(out.components, c)
			case source == own && !b.options.Extend:
				b.notes = append(b.notes, fmt.Sprintf("%s %s is replaced by %s, which this clusterctl pins", c.Name, c.Version, pin))
			}
		}
		for _, l := range source.Libraries {
			keepNewest(out.libraries, l)
		}
	}
	return out
}

// earlierBundles returns the bundle that is rebuilt, or else all bundles of the store. own is nil in that case.
func (b *builder) earlierBundles(kubernetes string) (sources []*Bundle, own *Bundle) {
	if own, err := read(b.store, bundleName(kubernetes, b.tools.goos, b.tools.goarch)); err == nil {
		return []*Bundle{own}, own
	}
	sources, _ = List(string(b.store)) // An unreadable bundle has nothing to pass on.
	return sources, nil
}

func (b *builder) chooseComponent(all release.Release, name, wanted string) error {
	var names []string
	for _, c := range all.Components {
		if c.Patchable() {
			names = append(names, c.Name)
		}
	}
	c, _ := all.Component(name)
	wanted, earlier := canonical(wanted), b.chosen.components[name]
	_, built := b.release.Component(name)
	switch {
	case c.Module == release.KubernetesModule:
		return remedy.With(remedy.Refuse("cannot select a version of %s", name), remedy.Do("select a Kubernetes patch with --kubernetes"))
	case !slices.Contains(names, name):
		return remedy.Refuse("unknown component %q: valid components are %s", name, strings.Join(names, ", "))
	case !built:
		return remedy.With(remedy.Refuse("the bundle does not contain %s", name), remedy.Do("add the part that has it: --with %s", c.Part))
	case wanted == Pinned:
		wanted = c.Version
	case module.CanonicalVersion(wanted) != wanted:
		return remedy.Refuse("invalid version %q of %s: expected a full version such as %s", wanted, name, c.Version)
	case !SameMinor(wanted, c.Version):
		return remedy.Refuse("cannot build %s %s: only patches of the same minor version as %s are supported", name, wanted, c.Version)
	case name == "etcd" && (older(wanted, c.Version) || older(wanted, earlier)):
		return remedy.Refuse("cannot downgrade etcd to %s: an older patch might be unable to read the cluster's data", wanted)
	}
	if b.chosen.components[name] = wanted; wanted == c.Version {
		delete(b.chosen.components, name)
	}
	return nil
}

func (b *builder) chooseLibrary(all release.Release, path, wanted string) error {
	if wanted == Pinned {
		delete(b.chosen.libraries, path)
		return nil
	}
	wanted = canonical(wanted)
	if err := module.Check(path, wanted); err != nil || module.CanonicalVersion(wanted) != wanted {
		return remedy.Refuse("invalid library %s=%s: expected a module path and a full version, such as golang.org/x/net=v0.60.0", path, wanted)
	}
	used, raised := false, false
	for _, c := range b.release.Components {
		m, err := readModule(b.recipe(c))
		if err != nil {
			return err
		}
		have := libraryVersion(c, m, path)
		used, raised = used || have != "", raised || older(have, wanted)
	}
	if !used {
		for _, c := range all.Components {
			if c.Module == path && c.Patchable() {
				return remedy.With(remedy.Refuse("%s is not a library", path), remedy.Do("select its patch with --component %s=%s", c.Name, wanted))
			}
		}
		return remedy.Refuse("no component of the bundle has %s as a library of its own", path)
	}
	if !raised {
		b.notes = append(b.notes, fmt.Sprintf("every component already has %s %s or later", path, wanted))
	}
	b.chosen.libraries[path] = wanted
	return nil
}

// canonical adds the v that users may omit.
func canonical(v string) string {
	if v == Pinned {
		return v
	}
	return "v" + strings.TrimPrefix(v, "v")
}

// raises returns the chosen libraries that a component's recipe has in an older version.
func (b *builder) raises(c release.Component) ([]module.Version, error) {
	if len(b.chosen.libraries) == 0 {
		return nil, nil
	}
	m, err := readModule(b.recipe(c))
	if err != nil {
		return nil, err
	}
	var out []module.Version
	for _, path := range slices.Sorted(maps.Keys(b.chosen.libraries)) {
		if wanted := b.chosen.libraries[path]; older(libraryVersion(c, m, path), wanted) {
			out = append(out, module.Version{Path: path, Version: wanted})
		}
	}
	return out, nil
}

// recordChoices adds the built components and the chosen libraries to a manifest.
func (b *builder) recordChoices(m *Manifest) {
	for _, c := range b.release.Components {
		entry := Component{Name: c.Name, Version: c.Version}
		if b.chosen.components[c.Name] != "" {
			entry.Pinned = b.pins[c.Name]
		}
		m.Components = append(m.Components, entry)
	}
	m.Libraries = nil
	for _, path := range slices.Sorted(maps.Keys(b.chosen.libraries)) {
		m.Libraries = append(m.Libraries, Component{Name: path, Version: b.chosen.libraries[path]})
	}
}

// Choices returns the versions that a user selected for the bundle, as NAME=VERSION.
func (m Manifest) Choices() (components, libraries []string) {
	for _, c := range m.Components {
		if c.Pinned != "" {
			components = append(components, c.Name+"="+c.Version)
		}
	}
	for _, l := range m.Libraries {
		libraries = append(libraries, l.Name+"="+l.Version)
	}
	return components, libraries
}
