package spec

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ShowOptions select what Show prints.
type ShowOptions struct {
	Sources bool // add the file and line of each value as a comment
	JSON    bool // print JSON instead of YAML
	Secrets bool // print the inline content of secret host files
}

// hiddenTag replaces a secret. Load refuses tags, so a spec with a hidden value cannot be applied by mistake.
const hiddenTag = "!hidden"

// Show returns the valid spec at path as one file, merged over its bases and without defaults. Its paths are relative to
// the directory of path.
func Show(path string, options ShowOptions) ([]byte, error) {
	data, err := readFile(path)
	if err != nil {
		return nil, err
	}
	d := readDocument(path, data)
	v, err := d.decode()
	if err != nil {
		return nil, err
	}
	if r := newReader(); !d.layered() {
		if d.root = d.expand(r, d.layers[0], nil, d.root); len(r.problems) > 0 {
			return nil, d.invalid(r.problems)
		}
	}
	p := printer{document: d, sources: options.Sources, hidden: map[string]bool{}}
	for _, content := range v.c.hostContents() {
		p.hidden[content.field.Child("content").String()] = content.secret && !options.Secrets
	}
	p.format(nil, d.root)
	if options.JSON {
		return showJSON(d.root)
	}
	sortTopLevel(d.root)
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(d.root); err != nil {
		return nil, fmt.Errorf("cannot print the spec: %w", err)
	}
	err = encoder.Close()
	return out.Bytes(), err
}

// sortTopLevel restores the usual order, because the name and the kind can come from a later file than the spec field.
func sortTopLevel(root *yaml.Node) {
	var sorted []*yaml.Node
	for _, name := range []string{"apiVersion", "kind", "metadata", "spec"} {
		i := keyIndex(root, name)
		sorted = append(sorted, root.Content[i:i+2]...)
	}
	root.Content = sorted
}

type printer struct {
	*document
	sources bool
	hidden  map[string]bool // by field path
}

// format puts each value on its own line.
func (p printer) format(path *field.Path, n *yaml.Node) {
	switch {
	case p.hidden[pathText(path)]:
		n.Tag, n.Style, n.Value = hiddenTag, yaml.TaggedStyle, "secret"
	case len(n.Content) > 0:
		n.Style &^= yaml.FlowStyle
	case isNull(n):
		n.Value = "null"
	case strings.Contains(n.Value, "\n"):
		// The encoder does not preserve all whitespace in folded scalars, or at the start of literal ones.
		if n.Style = n.Style&yaml.TaggedStyle | yaml.LiteralStyle; strings.ContainsAny(n.Value[:1], " \t\n") {
			n.Style ^= yaml.LiteralStyle | yaml.DoubleQuotedStyle
		}
	}
	if p.sources && len(n.Content) == 0 {
		n.LineComment = fmt.Sprintf("# %s:%d", p.origin[n].path, n.Line)
	}
	if n.Kind == yaml.MappingNode {
		for pair := range slices.Chunk(n.Content, 2) {
			p.format(child(path, pair[0].Value), pair[1])
		}
		return
	}
	for i, entry := range n.Content {
		p.format(path.Index(i), entry)
	}
}
