package spec

import (
	"errors"
	"fmt"
	"io"
	"regexp"

	"go.yaml.in/yaml/v3"
)

// maxAliasSize is how many bytes of text aliases may add to a file. The YAML libraries limit only the number of nodes.
const maxAliasSize = 8 << 20

// mayHaveAlias saves a second parse of most large manifests.
var mayHaveAlias = regexp.MustCompile(`[\s\[{,:]\*[\w-]`)

// ReadYAML is ReadText for YAML that another library parses. It also limits the expansion of aliases.
func ReadYAML(path string) ([]byte, error) {
	text, err := ReadText(path)
	if err != nil || !mayHaveAlias.Match(text) {
		return text, err
	}
	roots, _ := parseAll(text) // The caller's parser reports syntax errors.
	if problems := checkAliases(roots...); len(problems) > 0 {
		return nil, &Error{Path: path, Problems: problems}
	}
	return text, nil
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
		roots = append(roots, rootOf(&n))
	}
}

// checkAliases reports the alias that exceeds maxAliasSize.
func checkAliases(roots ...*yaml.Node) (problems []Problem) {
	anchors, added := map[*yaml.Node]int{}, 0
	var measure func(n *yaml.Node) int
	measure = func(n *yaml.Node) int {
		if n.Kind == yaml.AliasNode && problems == nil {
			if added += anchors[n.Alias]; added > maxAliasSize {
				problems = []Problem{{Line: n.Line, Column: n.Column, Suggestion: "use fewer aliases",
					Message: fmt.Sprintf("YAML aliases (*name) expand to too much data: more than %d MiB", maxAliasSize>>20)}}
			}
			return anchors[n.Alias]
		}
		size := len(n.Value)
		for _, below := range n.Content {
			size += measure(below)
		}
		if n.Anchor != "" {
			anchors[n] = size
		}
		return size
	}
	measure(&yaml.Node{Content: roots})
	return problems
}
