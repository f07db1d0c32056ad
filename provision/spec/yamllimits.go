package spec

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"regexp"

	"go.yaml.in/yaml/v3"

	"clusterctl/provision/remedy"
)

// maxAliasSize is how many bytes aliases may add to a file. Each node counts as nodeSize bytes plus its text.
const (
	maxAliasSize = 8 << 20
	nodeSize     = 32
)

const (
	maxDepth    = 500    // Rendering a value costs the square of its depth.
	maxSpecKeys = 10_000 // The decoders of the spec and of kustomize compare each key of a mapping with all others.
)

// YAMLLimits limits the sum of the YAML files that another library parses.
type YAMLLimits struct {
	maxValues, maxObjects, maxKeys, maxIndicators int
	advice                                        remedy.Steps

	values, objects int
}

// FileLimits returns the limits of a manifest or a values file. A parsed value needs about 200 bytes.
func FileLimits() *YAMLLimits {
	return &YAMLLimits{maxValues: 3_000_000, maxObjects: math.MaxInt, maxKeys: math.MaxInt, maxIndicators: 3_000_000,
		advice: remedy.Do("divide it into several files")}
}

// KustomizationLimits returns the limits of all files of a kustomization. kustomize needs up to 3 KB for each value, and
// compares each object with all others.
func KustomizationLimits() *YAMLLimits {
	return &YAMLLimits{maxValues: 500_000, maxObjects: 10_000, maxKeys: maxSpecKeys, maxIndicators: 2_000_000,
		advice: remedy.Do("divide it into several add-ons")}
}

// Add counts a file, and returns an *Error if it exceeds a limit. It leaves syntax errors to the other library.
func (l *YAMLLimits) Add(path string, text []byte) error {
	exceeded := func(format string, args ...any) error {
		return &Error{Path: path, Problems: []Problem{{Message: fmt.Sprintf(format, args...), Suggestion: l.advice}}}
	}
	if mostIndicators(text) > l.maxIndicators {
		return exceeded("a document has too many values: more than %d of the characters %q", l.maxIndicators, indicators)
	}
	shape := newShapeCheck(l.maxKeys)
	for root, err := range yamlDocuments(text) {
		if err != nil {
			break
		}
		if shape.measure(root, 1); shape.problems != nil {
			return &Error{Path: path, Problems: shape.problems}
		}
		if l.values += countValues(root); l.values > l.maxValues {
			return exceeded("there are too many values: more than %d", l.maxValues)
		}
		if l.objects += countObjects(root); l.objects > l.maxObjects {
			return exceeded("the kustomization reads more than %d objects", l.maxObjects)
		}
	}
	return nil
}

// indicators are the characters that begin or separate YAML values.
const indicators = ",:-?[{"

var documentStart = regexp.MustCompile(`\n---\s`)

// mostIndicators returns an upper bound on the values of the largest document. The parser holds a whole document in
// memory and has no limit of its own, so the values can be counted only if this bound is low enough.
func mostIndicators(text []byte) (most int) {
	for len(text) > 0 {
		end := len(text)
		if next := documentStart.FindIndex(text); next != nil {
			end = next[1]
		}
		count := 0
		for _, c := range []byte(indicators) {
			count += bytes.Count(text[:end], []byte{c})
		}
		most, text = max(most, count), text[end:]
	}
	return most
}

// yamlDocuments yields the root of each document, and ends with the first syntax error.
func yamlDocuments(text []byte) iter.Seq2[*yaml.Node, error] {
	return func(yield func(*yaml.Node, error) bool) {
		for decoder := newDecoder(text); ; {
			var n yaml.Node
			if err := decoder.Decode(&n); err != nil {
				if !errors.Is(err, io.EOF) {
					yield(nil, err)
				}
				return
			}
			if !yield(n.Content[0], nil) {
				return
			}
		}
	}
}

// countValues counts a node and those below it, except for the keys of mappings.
func countValues(n *yaml.Node) int {
	count := 1
	for _, below := range n.Content {
		count += countValues(below)
	}
	if n.Kind == yaml.MappingNode {
		count -= len(n.Content) / 2
	}
	return count
}

// countObjects counts a mapping, and those in its items if it is a list of objects.
func countObjects(n *yaml.Node) int {
	if n.Kind != yaml.MappingNode {
		return 0
	}
	count := 1
	if items := valueOf(n, "items"); items != nil && items.Kind == yaml.SequenceNode {
		for _, item := range items.Content {
			count += countObjects(item)
		}
	}
	return count
}

// shapeCheck limits the aliases, the nesting and the keys in the documents of one file.
type shapeCheck struct {
	maxKeys  int
	anchors  map[*yaml.Node]int // their expanded sizes
	aliased  int                // bytes that the aliases add
	problems []Problem          // only the first
}

func newShapeCheck(maxKeys int) *shapeCheck {
	return &shapeCheck{maxKeys: maxKeys, anchors: map[*yaml.Node]int{}}
}

// measure returns the size of a node with its aliases expanded.
func (c *shapeCheck) measure(n *yaml.Node, depth int) int {
	report := func(p Problem) {
		p.Line, p.Column = n.Line, n.Column
		c.problems = []Problem{p}
	}
	size, complete := c.anchors[n.Alias]
	c.aliased += size
	switch {
	case c.problems != nil:
	case depth > maxDepth:
		report(Problem{Message: fmt.Sprintf("values are nested more than %d levels deep", maxDepth)})
	case n.Kind == yaml.MappingNode && len(n.Content)/2 > c.maxKeys:
		report(Problem{Message: fmt.Sprintf("a mapping has more than %d keys", c.maxKeys), Suggestion: remedy.Do("if these are chart values, move them to a values file")})
	case n.Kind == yaml.AliasNode && !complete:
		report(Problem{Message: "a YAML anchor contains an alias to itself"})
	case c.aliased > maxAliasSize:
		report(Problem{Message: fmt.Sprintf("YAML aliases (*name) expand to too much data: more than %d MiB", maxAliasSize>>20), Suggestion: remedy.Do("use fewer aliases")})
	case n.Kind != yaml.AliasNode:
		size = nodeSize + len(n.Value)
		for _, below := range n.Content {
			size += c.measure(below, depth+1)
		}
		if n.Anchor != "" {
			c.anchors[n] = size
		}
	}
	return size
}
