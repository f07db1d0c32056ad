package spec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// shape is the Go type that a node is read into. It decides how the node is merged. The zero value stands for a field
// that the spec does not have.
type shape struct{ t reflect.Type }

func shapeOf(t reflect.Type) shape {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return shape{t}
}

func (s shape) is(kind reflect.Kind) bool { return s.t != nil && s.t.Kind() == kind }

// field returns the field of a struct.
func (s shape) field(name string) (fieldInfo, bool) {
	if !s.is(reflect.Struct) {
		return fieldInfo{}, false
	}
	return find(fieldsOf(s.t), name)
}

// child returns the shape of a mapping's value or a list's entry.
func (s shape) child(name string) shape {
	if f, ok := s.field(name); ok {
		return shapeOf(f.typ)
	}
	switch {
	case s.is(reflect.Map), s.is(reflect.Slice):
		return shapeOf(s.t.Elem())
	case s.is(reflect.Interface):
		return s
	}
	return shape{}
}

// entryKey returns the field that identifies the entries of a list, or "" if a file replaces the whole list.
func (s shape) entryKey() string {
	for _, name := range []string{"name", "path"} {
		if f, ok := s.child("").field(name); ok && f.required && s.is(reflect.Slice) {
			return name
		}
	}
	return ""
}

// entryName returns the name of a list entry, or the text of a scalar one. It is empty if the entry has none.
func entryName(entry *yaml.Node, key string) string {
	if name := valueOf(entry, key); name != nil {
		return name.Value
	}
	return entry.Value
}

// mergeLayers sets the document's root unless a layer cannot be merged.
func (d *document) mergeLayers() {
	cluster := shapeOf(reflect.TypeFor[Cluster]())
	root := &yaml.Node{Kind: yaml.MappingNode}
	for _, l := range d.layers {
		for i, path := range l.Remove {
			if _, again := d.removed[dottedPath(path)]; !remove(root, cluster, "."+path) && !again {
				message, suggestion := whyNotRemoved(cluster, path)
				d.reportEntry(l, "remove", i, message, suggestion)
			}
			entry := l.at[field.NewPath("remove").Index(i).String()]
			d.removed[dottedPath(path)] = position{l.file(), entry.line, entry.column}
		}
		root = d.merge(nil, root, l.root, cluster)
	}
	if len(d.problems) == 0 {
		d.rebase(root, cluster)
		d.root = root
	}
}

// merge returns over, completed with what it inherits. It changes both trees.
func (d *document) merge(path *field.Path, inherited, over *yaml.Node, s shape) *yaml.Node {
	list := inherited.Kind == yaml.SequenceNode && s.entryKey() != ""
	switch {
	case isNull(inherited), over.Style&yaml.TaggedStyle != 0:
	case isNull(over) && s.is(reflect.Interface): // Helm and the kubelet give null their own meaning.
	case isNull(over) && over.Value == "" && inherited.Kind != yaml.ScalarNode: // A key whose content is commented out.
		return inherited
	case isNull(over), list && over.Kind == yaml.SequenceNode && len(over.Content) == 0 && len(inherited.Content) > 0:
		d.reportAt(over, pathText(path), "an empty value does not remove what "+d.origin[inherited].path+" sets",
			remedy.Do("to remove it, list %s in the top-level field remove", pathText(path)))
	case inherited.Kind != over.Kind:
	case inherited.Style&yaml.TaggedStyle != 0 && !s.is(reflect.Interface):
		return inherited // The reader reports the tag.
	case over.Kind == yaml.MappingNode:
		d.mergeMappings(path, inherited, over, s)
	case list:
		d.mergeLists(path, inherited, over, s)
	}
	return over
}

func (d *document) mergeMappings(path *field.Path, inherited, over *yaml.Node, s shape) {
	merged, index := inherited.Content, map[string]int{}
	for i := 0; i < len(merged); i += 2 {
		index[merged[i].Value] = i
	}
	for pair := range slices.Chunk(over.Content, 2) {
		key, value := pair[0], pair[1]
		i, ok := index[key.Value]
		if !ok {
			merged = append(merged, key, value)
			continue
		}
		at := path.Key(key.Value)
		if s.is(reflect.Struct) {
			at = child(path, key.Value)
		}
		if d.merge(at, merged[i+1], value, s.child(key.Value)) == value {
			merged[i], merged[i+1] = key, value
		}
	}
	over.Content = merged
}

// mergeLists appends new entries to the inherited ones. A file that names every inherited entry sets the order. An entry
// that one file lists twice stays duplicated, so that validation reports it.
func (d *document) mergeLists(path *field.Path, inherited, over *yaml.Node, s shape) {
	key, merged, unmatched := s.entryKey(), inherited.Content, map[string]int{}
	for i, entry := range merged {
		if name := entryName(entry, key); name != "" {
			unmatched[name] = i
		}
	}
	for _, entry := range over.Content {
		name := entryName(entry, key)
		if i, ok := unmatched[name]; ok {
			merged[i] = d.merge(path.Key(name), merged[i], entry, s.child(""))
			delete(unmatched, name)
		} else {
			merged = append(merged, entry)
		}
	}
	if slices.ContainsFunc(merged, func(entry *yaml.Node) bool { return d.origin[entry] != d.origin[over] }) {
		over.Content = merged
	}
}

// remove deletes what a path such as .spec.workers[gpu].labels[example.com/tier] names, and reports whether it was there.
// The path is compared with the names in the tree, so a name can contain dots and brackets.
func remove(n *yaml.Node, s shape, path string) bool {
	width, key := 1, s.entryKey()
	if n.Kind == yaml.MappingNode {
		width = 2
	}
	for i := 0; i < len(n.Content); i += width {
		name, value := entryName(n.Content[i], key), n.Content[i+width-1]
		for _, step := range []string{"." + name, "[" + name + "]"} {
			switch rest, ok := strings.CutPrefix(path, step); {
			case !ok || name == "":
			case rest == "":
				n.Content = slices.Delete(n.Content, i, i+width)
				return true
			case remove(value, s.child(name), rest):
				return true
			}
		}
	}
	return false
}

// whyNotRemoved explains an entry of remove that matches nothing.
func whyNotRemoved(s shape, path string) (string, remedy.Steps) {
	steps := strings.Split(dottedPath(path), ".")
	for _, step := range steps[:len(steps)-1] {
		if s = s.child(step); s.is(reflect.Slice) && s.child("").is(reflect.Struct) && s.entryKey() == "" {
			return fmt.Sprintf("cannot remove %q: the entries of %s have no names", path, step), remedy.Do("set the whole list in this file, which replaces the inherited one")
		}
	}
	return fmt.Sprintf("no base sets %q", path), remedy.Do("correct the path or delete this entry").Then("put list entries in brackets, as in spec.workers[gpu]")
}
