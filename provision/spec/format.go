package spec

import (
	"embed"
	_ "embed" // for the schema
	"fmt"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"clusterctl/provision/remedy"
)

// explainFormat changes the suggestions for a file of another version of the format: its unknown
// fields are no misspellings then.
func explainFormat(problems []Problem, root *yaml.Node) []Problem {
	format := textOf(valueOf(root, "apiVersion"))
	if format == APIVersion || !strings.HasPrefix(format, "clusterctl/") {
		return problems
	}
	problems = slices.Clone(problems)
	for i := range problems {
		p := &problems[i]
		switch {
		case p.Field == "apiVersion":
			p.Suggestion = remedy.Do("write %s, or use a release that supports the file's apiVersion", APIVersion)
		case p.Message == unknownField:
			p.Message, p.Suggestion = fmt.Sprintf("unknown field in %s, the only apiVersion that this release supports", APIVersion), nil
		}
	}
	return problems
}

//go:embed starter/*.yaml
var starters embed.FS

// productionSettings ends every starter spec.
//
//go:embed starter/production.yaml
var productionSettings string

// ExampleKinds lists what Example knows: the names of the providers.
func ExampleKinds() []string { return []string{"local", "ssh", "aws", "gcp", "vsphere"} }

// Example is a complete spec with comments for a provider, to start from. It is nil for a
// provider that is not known.
func Example(kind string) []byte {
	if !slices.Contains(ExampleKinds(), kind) {
		return nil
	}
	data, err := starters.ReadFile(path.Join("starter", kind+".yaml"))
	if err != nil {
		return nil
	}
	return append(data, productionSettings...)
}

// Lines of the starter files that New replaces.
const (
	starterName    = "\n  name: dev\n"
	starterVersion = "\n    version: v1.38.0\n"
)

// New is Example with the cluster's name and the Kubernetes version put in; empty means the
// example's own. A name or version that a spec cannot have is an *Error.
func New(kind, name, version string) ([]byte, error) {
	text := string(Example(kind))
	if text == "" {
		return nil, remedy.With(fmt.Errorf("unknown provider %q", kind), remedy.Do("use %s", oneOf(ExampleKinds())))
	}
	if name != "" {
		text = strings.Replace(text, starterName, "\n  name: "+name+"\n", 1)
	}
	if version != "" {
		text = strings.Replace(text, starterVersion, "\n    version: "+version+"\n", 1)
	}
	c, err := Parse("new spec", []byte(text))
	if err != nil {
		return nil, err
	}
	if name != "" && c.Metadata.Name != strings.ToLower(name) {
		return nil, remedy.With(fmt.Errorf("invalid cluster name %q", name), remedy.Do("use letters, digits and hyphens"))
	}
	return []byte(text), nil
}

//go:generate go test -run TestSchemaIsCurrent -update .

//go:embed schema.json
var schema []byte

// Schema is the JSON Schema (draft 2020-12) of the spec file, for editors. It is made from the
// types and their comments; what it cannot say, such as overlapping ranges, Load checks.
func Schema() ([]byte, error) { return slices.Clone(schema), nil }
