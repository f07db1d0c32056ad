package spec

import (
	"os"
	"reflect"
	"slices"

	"clusterctl/provision/remedy"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// WithoutBases returns paths without the files that have no cluster name and that another of the files extends.
func WithoutBases(paths []string) []string {
	if len(paths) < 2 {
		return paths
	}
	var bases []*layer
	for _, path := range paths {
		if d := peek(path); d != nil {
			bases = append(bases, d.layers[:len(d.layers)-1]...)
		}
	}
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && slices.ContainsFunc(bases, (&layer{info: info}).is) && NameIn(path) == ""
	})
}

// checkNotExtended refuses a cluster that another spec uses as a base. The file may be a base that kept its name, which must
// not be created, or a cluster, which must not be skipped silently.
func (v *validator) checkNotExtended(documents []*document) {
	info, err := os.Stat(v.c.File)
	if err != nil {
		return
	}
	for _, d := range documents {
		if own := len(d.layers) - 1; slices.ContainsFunc(d.layers[:own], (&layer{info: info}).is) {
			v.add(field.NewPath("metadata", "name"), "must not be set in a base, and "+d.layers[own].path+" extends this file",
				remedy.Do("move the shared settings to a file without a name, and extend that file"))
			return
		}
	}
}

// IsPartial reports whether a file can only be a base. A file that lacks only its name is not partial: it may be a cluster
// whose name was deleted by mistake, and must not be skipped silently.
func IsPartial(path string) bool {
	d := peek(path)
	if d == nil || d.root == nil || d.root.Kind != yaml.MappingNode {
		return false
	}
	for pair := range slices.Chunk(d.root.Content, 2) {
		if _, known := shapeOf(reflect.TypeFor[Cluster]()).field(pair[0].Value); !known || pair[0].Value == "metadata" {
			return false
		}
	}
	s := valueOf(d.root, "spec")
	return valueOf(s, "kubernetes", "version") == nil || valueOf(s, "provider") == nil || valueOf(s, "controlPlane") == nil
}

// peek reads a spec ahead of Load. It returns nil if that fails, or if the file is a pipe, which can be read only once.
func peek(path string) *document {
	file := &layer{path: path}
	if file.read() != nil {
		return nil
	}
	return readDocument(path, file.data)
}

// Bases returns the paths of the spec's bases. Like InheritedFrom, it reads the files again.
func (c *Cluster) Bases() []string {
	var paths []string
	if d := peek(c.File); d != nil {
		for _, l := range d.layers[:len(d.layers)-1] {
			paths = append(paths, l.path)
		}
	}
	return paths
}

// InheritedFrom returns the base and the line that set a field, for messages. The base is empty if the spec sets it itself.
func (c *Cluster) InheritedFrom(field string) (base string, line int) {
	if base, line = c.Position(field); base == "" {
		return "", 0
	}
	return base, line
}

// Position returns the line of a field, or of the nearest object around it. The file is empty unless it is a base.
func (c *Cluster) Position(field string) (base string, line int) {
	d := peek(c.File)
	if d == nil || d.root == nil {
		return "", 0
	}
	r := newReader()
	r.origin = d.origin
	r.value(nil, d.root, reflect.ValueOf(&Cluster{}).Elem(), fieldInfo{})
	at := (&validator{read: r}).position(field)
	return at.file, at.line
}
