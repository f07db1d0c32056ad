package spec

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"

	"clusterctl/provision/remedy"

	"go.yaml.in/yaml/v3"
)

// maxAliasSize is how many bytes aliases may add to a file. Each node counts as nodeSize bytes plus its text.
const (
	maxAliasSize = 8 << 20
	nodeSize     = 32
)

const (
	maxDepth    = 500    // Rendering a value costs the square of its depth.
	maxSpecKeys = 10_000 // of one mapping; the spec's decoder compares each key with all others
)

// maxIndicators limits the characters that begin or separate YAML values. A parsed value needs about 200 bytes, so a file
// of short values would otherwise need a hundred times its size. Counting them needs no parser.
const (
	indicators    = ",:-?[{"
	maxIndicators = 3_000_000
)

// CheckAliases limits the values, the aliases and the nesting of YAML that another library parses. It leaves syntax errors
// to that library.
func CheckAliases(path string, text []byte) error {
	if countIndicators(text) > maxIndicators {
		return &Error{Path: path, Problems: []Problem{{Suggestion: remedy.Do("divide it into several files"),
			Message: fmt.Sprintf("the file has too many values: more than %d million of the characters %q", maxIndicators/1_000_000, indicators)}}}
	}
	roots, _ := parseAll(text)
	if problems := checkAliases(roots, math.MaxInt); problems != nil {
		return &Error{Path: path, Problems: problems}
	}
	return nil
}

func countIndicators(text []byte) (count int) {
	for _, c := range []byte(indicators) {
		count += bytes.Count(text, []byte{c})
	}
	return count
}

// parseAll returns the roots of the documents before the first syntax error.
func parseAll(text []byte) (roots []*yaml.Node, err error) {
	for decoder := newDecoder(text); ; {
		var n yaml.Node
		if err := decoder.Decode(&n); errors.Is(err, io.EOF) {
			return roots, nil
		} else if err != nil {
			return roots, err
		}
		roots = append(roots, n.Content...) // A document has one root.
	}
}

// checkAliases reports the first alias that is inside its own anchor, or that exceeds maxAliasSize. It also
// reports the first node below maxDepth, or with more than maxKeys keys.
func checkAliases(roots []*yaml.Node, maxKeys int) (problems []Problem) {
	anchors, added := map[*yaml.Node]int{}, 0
	var measure func(n *yaml.Node, depth int) int
	measure = func(n *yaml.Node, depth int) int {
		if depth > maxDepth && problems == nil {
			problems = []Problem{{Line: n.Line, Column: n.Column, Message: fmt.Sprintf("values are nested more than %d levels deep", maxDepth)}}
		} else if n.Kind == yaml.MappingNode && len(n.Content)/2 > maxKeys && problems == nil {
			problems = []Problem{{Line: n.Line, Column: n.Column, Message: fmt.Sprintf("a mapping has more than %d keys", maxKeys), Suggestion: remedy.Do("if these are chart values, move them to a values file")}}
		}
		if n.Kind == yaml.AliasNode && problems == nil {
			size, complete := anchors[n.Alias]
			if added += size; !complete {
				problems = []Problem{{Line: n.Line, Column: n.Column, Message: "a YAML anchor contains an alias to itself"}}
			} else if added > maxAliasSize {
				problems = []Problem{{Line: n.Line, Column: n.Column, Suggestion: remedy.Do("use fewer aliases"),
					Message: fmt.Sprintf("YAML aliases (*name) expand to too much data: more than %d MiB", maxAliasSize>>20)}}
			}
			return size
		}
		size := nodeSize + len(n.Value)
		for _, below := range n.Content {
			size += measure(below, depth+1)
		}
		if n.Anchor != "" {
			anchors[n] = size
		}
		return size
	}
	measure(&yaml.Node{Content: roots}, 0)
	return problems
}
