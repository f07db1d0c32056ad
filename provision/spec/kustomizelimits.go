package spec

import (
	"fmt"

	"clusterctl/provision/remedy"

	"go.yaml.in/yaml/v3"
)

// kustomize needs up to 3 KB for each value, and compares each object and each key with all others.
const (
	maxKustomizeIndicators = 500_000
	maxKustomizeObjects    = 10_000
)

// KustomizeLimits limits the sum of the YAML that one kustomization reads. The zero value is ready to use.
type KustomizeLimits struct{ indicators, objects int }

// Add counts a text. It also applies the limits of CheckAliases, and that on the keys of a mapping.
func (l *KustomizeLimits) Add(path string, text []byte) error {
	exceeded := func(what string) error {
		return &Error{Path: path, Problems: []Problem{{Message: "the kustomization reads " + what, Suggestion: remedy.Do("divide it into several add-ons")}}}
	}
	if l.indicators += countIndicators(text); l.indicators > maxKustomizeIndicators {
		return exceeded(fmt.Sprintf("too many values: more than %d of the characters %q", maxKustomizeIndicators, indicators))
	}
	roots, _ := parseAll(text)
	if problems := checkAliases(roots, maxSpecKeys); problems != nil {
		return &Error{Path: path, Problems: problems}
	}
	if l.objects += countObjects(roots); l.objects > maxKustomizeObjects {
		return exceeded(fmt.Sprintf("more than %d objects", maxKustomizeObjects))
	}
	return nil
}

// countObjects counts the mappings among nodes, and those in the items of lists.
func countObjects(nodes []*yaml.Node) (count int) {
	for _, n := range nodes {
		if n.Kind != yaml.MappingNode {
			continue
		}
		count++
		for i := 0; i < len(n.Content); i += 2 {
			if items := n.Content[i+1]; n.Content[i].Value == "items" && items.Kind == yaml.SequenceNode {
				count += countObjects(items.Content)
			}
		}
	}
	return count
}
