package spec

import (
	"cmp"
	"fmt"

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

// Origin returns the file and line that set a field, or else its nearest parent. Without bases, it returns the spec's path.
func (c *Cluster) Origin(field string) string {
	for ; field != ""; field = parentPath(field) {
		if origin, ok := c.Origins[field]; ok {
			return origin
		}
	}
	return c.Path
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
