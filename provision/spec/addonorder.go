package spec

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// AddonEntry is one of the spec's manifests or charts. Exactly one of the two pointers is set.
type AddonEntry struct {
	Name      string
	After     []string
	Manifests *Manifests
	Chart     *Chart

	path *field.Path
}

// addonEntries returns the charts of the CNI preset, then the manifests and the charts as the spec lists them.
func (c *Cluster) addonEntries() []AddonEntry {
	var out []AddonEntry
	for _, chart := range c.Spec.Network.Charts() {
		out = append(out, AddonEntry{Name: chart.Name, After: chart.After, Chart: &chart, path: at("network", "chart")})
	}
	for i, m := range c.Spec.Addons.Manifests {
		out = append(out, AddonEntry{Name: m.Name, After: m.After, Manifests: &m, path: at("addons", "manifests").Index(i)})
	}
	for i, chart := range c.Spec.Addons.Charts {
		out = append(out, AddonEntry{Name: chart.Name, After: chart.After, Chart: &chart, path: at("addons", "charts").Index(i)})
	}
	return out
}

// AddonOrder returns the add-ons as listed, except that an entry moves behind those that its "after" names.
func (c *Cluster) AddonOrder() []AddonEntry {
	sorted, blocked := sortAddons(c.addonEntries())
	return append(sorted, blocked...)
}

// sortAddons sorts topologically. blocked are the entries that are in a cycle or follow one.
func sortAddons(entries []AddonEntry) (sorted, blocked []AddonEntry) {
	for {
		i := slices.IndexFunc(entries, func(e AddonEntry) bool { return e.firstDependency(entries) < 0 })
		if i < 0 {
			return sorted, entries
		}
		sorted = append(sorted, entries[i])
		entries = slices.Delete(entries, i, i+1)
	}
}

// firstDependency returns the index of the first entry that e must follow, or -1.
func (e AddonEntry) firstDependency(entries []AddonEntry) int {
	return slices.IndexFunc(entries, func(other AddonEntry) bool { return slices.Contains(e.After, other.Name) })
}

// checkAddonOrder checks that "after" names add-ons and forms no cycle.
func (v *validator) checkAddonOrder() {
	entries := v.c.addonEntries()
	var names []string
	for _, e := range entries {
		names = append(names, e.Name)
	}
	for _, e := range entries {
		for i, name := range e.After {
			if !slices.Contains(names, name) {
				v.add(e.path.Child("after").Index(i), fmt.Sprintf("unknown add-on %q; the spec has: %s", name, strings.Join(names, ", ")), nil)
			}
		}
	}
	_, blocked := sortAddons(entries)
	if len(blocked) == 0 {
		return
	}
	var cycle []string
	e := blocked[0]
	for ; !slices.Contains(cycle, e.Name); e = blocked[e.firstDependency(blocked)] {
		cycle = append(cycle, e.Name)
	}
	cycle = append(cycle[slices.Index(cycle, e.Name):], e.Name)
	v.add(e.path.Child("after"), "forms a cycle: "+strings.Join(cycle, " after "), nil)
}
