package spec

import (
	"cmp"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"clusterctl/provision/remedy"
)

// origins returns FILE:LINE by field path, or nil for a spec without bases.
func (r *reader) origins(file string) map[string]string {
	if len(r.origin) == 0 {
		return nil
	}
	out := map[string]string{}
	for path, at := range r.at {
		out[path] = fmt.Sprintf("%s:%d", cmp.Or(at.file, file), at.line)
	}
	return out
}

// locateRemoved moves each problem about a removed field to the entry of remove. The field's parent may be in a correct base.
func (d *document) locateRemoved(problems []Problem, r *reader) {
	for i := range problems {
		p := &problems[i]
		_, set := r.at[p.Field]
		if at, removed := d.removed[d.namedPath(p.Field)]; removed && !set {
			p.File, p.Line, p.Column = at.file, at.line, at.column
		}
	}
}

// dottedPath returns a path with dots instead of brackets. The field remove accepts both.
func dottedPath(path string) string { return strings.NewReplacer("[", ".", "]", "").Replace(path) }

// namedPath returns the dottedPath of a field of the merged spec, with the names of list entries instead of their indexes.
func (d *document) namedPath(field string) string {
	steps, n, s := strings.Split(dottedPath(field), "."), d.root, shapeOf(reflect.TypeFor[Cluster]())
	for i, step := range steps {
		if index, err := strconv.ParseUint(step, 10, 31); err == nil && n != nil && n.Kind == yaml.SequenceNode && int(index) < len(n.Content) {
			n = n.Content[index]
			steps[i] = entryName(n, s.entryKey())
		} else {
			n = valueOf(n, step)
		}
		s = s.child(step)
	}
	return strings.Join(steps, ".")
}

// Origin returns the file and line that set a field, or else its nearest parent. Without bases, it returns the spec's path.
func (c *Cluster) Origin(field string) string {
	for ; field != ""; field = parentPath(field) {
		if origin, ok := c.Origins[field]; ok {
			return origin
		}
	}
	return c.Path
}

// ChartOrigin returns the Origin of the chart with this release name.
func (c *Cluster) ChartOrigin(name string) string {
	for _, e := range c.addonEntries() {
		if e.Chart != nil && e.Name == name {
			return c.Origin(pathText(e.path))
		}
	}
	return c.Path
}

// ProviderOrigin returns the Origin of a field of the spec's provider.
func (c *Cluster) ProviderOrigin(field string) string {
	return c.Origin(pathText(at("provider", c.Spec.Provider.names()[0], field)))
}

// Refuse reports a field that is valid but unusable, such as the path of a missing file.
func (c *Cluster) Refuse(field string, err error) error {
	return remedy.Refuse("%s: %s: %v", c.Origin(field), field, err)
}

// AddonError records the entry of an add-on that could not be read.
type AddonError struct {
	Entry AddonEntry
	Err   error
}

func (e *AddonError) Error() string { return e.Err.Error() }
func (e *AddonError) Unwrap() error { return e.Err }

// Field returns the path of the entry in the spec.
func (e *AddonError) Field() string { return pathText(e.Entry.path) }
