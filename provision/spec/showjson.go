package spec

import (
	"encoding/json"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v3"
)

// showJSON returns a valid, expanded tree as JSON that means the same spec.
func showJSON(root *yaml.Node) ([]byte, error) {
	var fields map[string]any
	if err := withSpecTypes(root, shapeOf(reflect.TypeFor[Cluster]()), "").Decode(&fields); err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(fields, "", "  ")
	return append(text, '\n'), err
}

// withSpecTypes tags the scalars with the types of their fields, so that the mode 0644 stays text. It changes the tree.
func withSpecTypes(n *yaml.Node, s shape, name string) *yaml.Node {
	switch {
	case n.Tag == hiddenTag: // JSON has no tags. Load refuses a mapping in place of text.
		return &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: "hidden"}, {Kind: yaml.ScalarNode, Value: "true"}}}
	case name == chartValuesField && s.is(reflect.Map):
		return newReader().asHelmReads(nil, n)
	case n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			pair[0].Tag, pair[1] = "!!str", withSpecTypes(pair[1], s.child(pair[0].Value), pair[0].Value)
		}
	case n.Kind == yaml.SequenceNode:
		for i, entry := range n.Content {
			n.Content[i] = withSpecTypes(entry, s.child(""), "")
		}
	case s.is(reflect.String) && !isNull(n):
		n.Tag = "!!str"
	}
	return n
}
