package spec

import (
	"fmt"
	"regexp"
	"strconv"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"
	helmyaml "sigs.k8s.io/yaml"

	"clusterctl/provision/remedy"
)

// chartValuesField is the name of the fields that hold inline chart values.
const chartValuesField = "values"

// asHelmReads gives inline values the meaning that they have in a values file. Helm's parser implements YAML 1.1, and the
// spec's parser YAML 1.2. They differ only in unquoted scalars. It returns a copy, because other fields can use the same anchors.
func (r *reader) asHelmReads(path *field.Path, n *yaml.Node) *yaml.Node {
	n = followAlias(n)
	out := new(*n)
	out.Content = make([]*yaml.Node, len(n.Content))
	for i, below := range n.Content {
		switch {
		case n.Kind == yaml.SequenceNode:
			out.Content[i] = r.asHelmReads(path.Index(i), below)
		case i%2 == 0:
			out.Content[i] = r.convertKey(path.Child(below.Value), below)
		default:
			out.Content[i] = r.asHelmReads(path.Child(n.Content[i-1].Value), below)
		}
	}
	switch value, isBool := helmBool(n); {
	case isBool:
		out.Tag, out.Value = "!!bool", strconv.FormatBool(value)
		r.warnAsHelm(path, n, fmt.Sprintf("the unquoted %s means %t", n.Value, value), remedy.Do("write %t, or quote the word to pass it as text", value))
	case n.Style == 0 && n.Tag == "!!timestamp":
		out.Tag = "!!str"
		r.warnAsHelm(path, n, "the unquoted date is passed as it is written", remedy.Do("quote the date to confirm this"))
	}
	return out
}

// helmBool returns the value of a scalar that only YAML 1.1 reads as a boolean.
func helmBool(n *yaml.Node) (value, ok bool) {
	if n.Kind != yaml.ScalarNode || n.Tag != "!!bool" && n.Style != 0 || len(n.Value) > len("yes") {
		return false, false
	}
	text, _ := helmyaml.YAMLToJSON([]byte(n.Value))
	return string(text) == "true", string(text) == "true" || string(text) == "false"
}

// convertKey returns the string that Helm makes of a key. It resolves the scalar first, so that on becomes "true".
func (r *reader) convertKey(path *field.Path, n *yaml.Node) *yaml.Node {
	n = followAlias(n)
	var parsed map[string]int
	if n.Kind != yaml.ScalarNode || n.Style != 0 || helmyaml.Unmarshal([]byte(n.Value+": 0"), &parsed) != nil {
		return n
	}
	out := new(*n)
	for key := range parsed {
		out.Tag, out.Value = "!!str", key
	}
	if out.Value != n.Value {
		r.warnAsHelm(path, n, fmt.Sprintf("the unquoted key means %q", out.Value), remedy.Do("quote the key to keep its spelling"))
	}
	return out
}

func (r *reader) warnAsHelm(path *field.Path, n *yaml.Node, message string, suggestion remedy.Steps) {
	r.warnings = append(r.warnings, r.problemAt(path, n, message+", as in a Helm values file", suggestion))
}

var leadingZero = regexp.MustCompile(`^[-+]?0[0-9_]+$`)

// refuseOctal reports the numbers with a leading zero in a tree that has no alias cycle.
func (r *reader) refuseOctal(path *field.Path, n *yaml.Node) {
	n = followAlias(n)
	if n.Style == 0 && n.Tag == "!!int" && leadingZero.MatchString(n.Value) {
		r.ambiguous = append(r.ambiguous, r.problemAt(path, n, "YAML reads "+n.Value+" as an octal number", remedy.Do("write the number without leading zeros")))
	}
	for i, below := range n.Content {
		if n.Kind == yaml.SequenceNode {
			r.refuseOctal(path.Index(i), below)
		} else if i%2 == 1 {
			r.refuseOctal(path.Child(n.Content[i-1].Value), below)
		}
	}
}

func (r *reader) problemAt(path *field.Path, n *yaml.Node, message string, suggestion remedy.Steps) Problem {
	return Problem{File: r.origin[n].file(), Line: n.Line, Column: n.Column, Field: pathText(path), Message: message, Suggestion: suggestion}
}
