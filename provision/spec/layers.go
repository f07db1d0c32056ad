package spec

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// maxLevels is the length of the longest chain of bases below a spec.
const maxLevels = 10

// Layering has the top-level fields that combine a file with its bases. They are not part of the merged spec.
type Layering struct {
	// Base files that this file is merged over, relative to this file. Later bases take precedence.
	Extends []string `json:"extends,omitempty"`
	// Fields and list entries to remove from the bases before this file is merged, such as spec.workers[gpu].
	Remove []string `json:"remove,omitempty"`
}

// layer is the file of a cluster, or one of its bases.
type layer struct {
	Layering
	path string
	dir  string      // of the file, absolute or relative to the directory of the cluster's file
	info fs.FileInfo // nil for a spec that is only in memory
	base bool
	data []byte

	levels int // length of the longest chain of bases below the file

	root *yaml.Node          // without the fields of Layering, aliases and merge keys; nil if the file is invalid
	at   map[string]position // of the fields of Layering
}

// file returns the value of Problem.File for this layer.
func (l *layer) file() string {
	if l == nil || !l.base {
		return ""
	}
	return l.path
}

func (l *layer) is(other *layer) bool { return os.SameFile(l.info, other.info) }

// document is a cluster's file, merged over its bases.
type document struct {
	dir      string     // of the cluster's file
	root     *yaml.Node // nil if the files cannot be read or merged
	layers   []*layer   // in the order of merging; the cluster's file is the last
	origin   map[*yaml.Node]*layer
	removed  map[string]position // of the last entry of remove for each path, by dottedPath
	problems []Problem
}

// readDocument parses a spec file and merges it over its bases.
func readDocument(name string, data []byte) *document {
	if resolved := cleanPath(name); resolved != filepath.Clean(name) {
		name = resolved
	}
	d := &document{dir: filepath.Dir(name), origin: map[*yaml.Node]*layer{}, removed: map[string]position{}}
	own := &layer{path: name, dir: ".", data: data}
	root := d.parse(own)
	if root == nil || valueOf(root, "extends") == nil && valueOf(root, "remove") == nil {
		d.root, d.layers = root, []*layer{own}
		return d
	}
	own.info, _ = os.Stat(name) // A spec that is only in memory cannot be part of a cycle.
	d.add(own, root, nil)
	if len(d.problems) == 0 {
		d.mergeLayers()
	}
	return d
}

func (d *document) layered() bool { return d.layers[len(d.layers)-1].root != nil }

// report adds problems that were found in one file.
func (d *document) report(l *layer, problems ...Problem) {
	for _, p := range problems {
		p.File = l.file()
		d.problems = append(d.problems, p)
	}
}

// reportAt adds a problem about a node of a layer's tree.
func (d *document) reportAt(n *yaml.Node, path, message string, suggestion remedy.Steps) {
	d.report(d.origin[n], Problem{Line: n.Line, Column: n.Column, Field: path, Message: message, Suggestion: suggestion})
}

// reportEntry adds a problem about an entry of extends or remove.
func (d *document) reportEntry(l *layer, list string, i int, message string, suggestion remedy.Steps) {
	path := field.NewPath(list).Index(i).String()
	d.report(l, Problem{Line: l.at[path].line, Column: l.at[path].column, Field: path, Message: message, Suggestion: suggestion})
}

// parse returns the root of a file as it is written, or nil.
func (d *document) parse(l *layer) *yaml.Node {
	syntax := ParseYAML(l.data)
	root, problems := syntax.document()
	if root == nil {
		if l.base && syntax.Problems == nil && !slices.ContainsFunc(syntax.Roots, func(n *yaml.Node) bool { return !isNull(n) }) {
			return &yaml.Node{Kind: yaml.MappingNode} // A base may have only comments.
		}
		if causes := typos(l.data); len(causes) > 0 { // the parser often blames a neighboring line
			problems = causes
		}
	}
	d.report(l, problems...)
	return root
}

// add appends the bases of a layer, and then the layer. chain has the files that lead to it.
func (d *document) add(l *layer, root *yaml.Node, chain []*layer) {
	if root != nil {
		d.split(l, root)
	}
	for i := range l.Extends {
		d.addBase(append(slices.Clip(chain), l), i)
	}
	d.layers = append(d.layers, l)
}

// addBase reads the i-th base of the last file in chain. A base that several files extend is merged only once, so that it
// cannot undo the changes of the first of them.
func (d *document) addBase(chain []*layer, i int) {
	child := chain[len(chain)-1]
	name := child.Extends[i]
	if name == "" {
		d.reportEntry(child, "extends", i, "the list entry is empty", remedy.Do("fill it in or remove it"))
		return
	}
	base := &layer{path: JoinPath(filepath.Dir(child.path), name), dir: filepath.Dir(d.fromCluster(child, name)), base: true}
	if err := base.read(); err != nil {
		suggestion := remedy.Do("write the path of a local file, relative to this file")
		if cause, ok := errors.AsType[*remedy.Error](err); ok {
			err, suggestion = cause.Err, cause.Remedy
		}
		d.reportEntry(child, "extends", i, fmt.Sprintf("cannot read the base %s: %v", base.path, err), suggestion)
		return
	}
	merged := slices.IndexFunc(d.layers, base.is)
	if merged >= 0 {
		base = d.layers[merged]
	}
	switch first := slices.IndexFunc(chain, base.is); {
	case first >= 0:
		var cycle []string
		for _, l := range chain[first:] {
			cycle = append(cycle, l.path)
		}
		d.reportEntry(child, "extends", i, "the files extend each other in a cycle: "+strings.Join(append(cycle, base.path), " -> "), remedy.Do("remove one of these references"))
	case len(chain)+base.levels > maxLevels:
		d.reportEntry(child, "extends", i, fmt.Sprintf("the bases are nested more than %d levels deep", maxLevels), remedy.Do("list several bases in one extends field instead"))
	default:
		if merged < 0 {
			d.add(base, d.parse(base), chain)
		}
		child.levels = max(child.levels, base.levels+1)
	}
}

func (l *layer) read() (err error) {
	switch l.info, err = os.Stat(l.path); {
	case err != nil:
	case !l.info.Mode().IsRegular():
		return errNotRegular
	default:
		l.data, err = readFile(l.path)
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Err
	}
	return err
}

// split separates the fields of Layering from the content of a file.
func (d *document) split(l *layer, root *yaml.Node) {
	r := newReader()
	root = d.expand(r, l, nil, root)
	if root.Kind != yaml.MappingNode {
		r.report(nil, r.position(root), "expected a mapping of fields, found "+kindOf(root), nil)
	}
	if len(r.problems) > 0 {
		d.report(l, r.problems...)
		return
	}
	fields := &yaml.Node{Kind: yaml.MappingNode}
	for _, f := range fieldsOf(reflect.TypeFor[Layering]()) {
		if i := keyIndex(root, f.name); i >= 0 {
			key, value := root.Content[i], root.Content[i+1]
			if value.Kind == yaml.ScalarNode && !isNull(value) {
				value = &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{value}}
			}
			fields.Content, root.Content = append(fields.Content, key, value), slices.Delete(root.Content, i, i+2)
		}
	}
	r.object(nil, fields, reflect.ValueOf(&l.Layering).Elem())
	if d.report(l, r.problems...); len(r.problems) > 0 {
		l.Layering = Layering{}
	}
	if l.root, l.at = root, r.at; l.base {
		d.checkBase(root)
	}
}

// checkBase reports the fields that the cluster's file would hide by setting them too.
func (d *document) checkBase(root *yaml.Node) {
	for name, want := range map[string]string{"apiVersion": APIVersion, "kind": Kind} {
		if n := valueOf(root, name); n != nil && n.Value != want {
			d.reportAt(n, name, fmt.Sprintf("must be %q, found %s", want, describe(n)), nil)
		}
	}
	if n := valueOf(root, "metadata", "name"); n != nil {
		d.reportAt(n, "metadata.name", "must not be set in a base", remedy.Do("move the shared settings to a file without a name, and extend that file"))
	}
}

// expand returns a copy of a tree without aliases, merge keys and comments. A merge can change the copy in place.
func (d *document) expand(r *reader, l *layer, path *field.Path, n *yaml.Node) *yaml.Node {
	n = followAlias(n)
	out := &yaml.Node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value, Line: n.Line, Column: n.Column}
	d.origin[out] = l
	switch n.Kind {
	case yaml.MappingNode:
		at := func(name string) *field.Path { return child(path, name) }
		for _, e := range r.entries(path, n, at) {
			out.Content = append(out.Content, d.expand(r, l, path, e.key), d.expand(r, l, at(e.name), e.value))
		}
	case yaml.SequenceNode:
		for i, item := range n.Content {
			out.Content = append(out.Content, d.expand(r, l, path.Index(i), item))
		}
	}
	return out
}

// invalid returns the error for the problems of a document, with the typos of the files that have a problem.
func (d *document) invalid(problems []Problem) *Error {
	own := d.layers[len(d.layers)-1]
	out := &Error{Path: own.path}
	for _, l := range d.layers {
		found := slices.DeleteFunc(slices.Clone(problems), func(p Problem) bool { return p.File != l.file() })
		if len(found) > 0 {
			found = withTypos(found, l.data)
		}
		for _, p := range found {
			p.File = l.file()
			p.Message, p.Suggestion = withoutPasswords(p.Message), p.Suggestion.Map(withoutPasswords)
			out.Problems = append(out.Problems, p)
		}
	}
	out.Problems = sortProblems(out.Problems)
	return out
}

// keyIndex returns the index of a key in the content of a mapping, or -1.
func keyIndex(mapping *yaml.Node, name string) int {
	for i := 0; mapping != nil && mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return i
		}
	}
	return -1
}

// valueOf returns the value below nested keys, or nil.
func valueOf(n *yaml.Node, names ...string) *yaml.Node {
	for _, name := range names {
		i := keyIndex(n, name)
		if i < 0 {
			return nil
		}
		n = n.Content[i+1]
	}
	return n
}
