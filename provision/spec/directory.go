package spec

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Directory is the result of a search for specs. Its lists are sorted by path.
type Directory struct {
	Specs    []string  // may be invalid
	Skipped  []Skipped // without the bases that the specs extend
	HasBases bool
}

// Skipped is a file that looks like a spec, but is not treated as one.
type Skipped struct{ Path, Reason string }

// HasExtension reports whether a path is named like a YAML or JSON file.
func HasExtension(path string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(path)))
}

// Find lists the clusters in a directory, without its subdirectories.
func Find(dir string) (Directory, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return Directory{}, err
	}
	var candidates []string
	reasons := map[string]string{}
	for _, e := range entries {
		if e.IsDir() || !HasExtension(e.Name()) {
			continue
		}
		path := cleanPath(dir + "/" + e.Name())
		isSpec, reason, err := classify(path)
		if err != nil {
			return Directory{}, err
		}
		if isSpec || reason != "" {
			candidates, reasons[path] = append(candidates, path), reason
		}
	}
	remaining := WithoutBases(candidates)
	out := Directory{HasBases: len(remaining) < len(candidates)}
	for _, path := range remaining {
		switch {
		case reasons[path] != "":
			out.Skipped = append(out.Skipped, Skipped{path, reasons[path]})
		case IsPartial(path):
			out.Skipped, out.HasBases = append(out.Skipped, Skipped{path, unusedBase}), true
		default:
			out.Specs = append(out.Specs, path)
		}
	}
	return out, nil
}

const unusedBase = "it has no metadata.name, and no spec in the directory extends it"

// brokenSpec decides only about files in which the parser finds no fields.
var brokenSpec = regexp.MustCompile(`(?ims)^[^#\n]*apiVersion\W+clusterctl\\?/|\bextends["']?\s*:.*\bmetadata\b|\bmetadata\b.*\bextends["']?\s*:`)

// IsOtherFile reports whether a file has content that does not even resemble a spec.
func IsOtherFile(path string) bool {
	isSpec, reason, err := classify(path)
	return !isSpec && reason == "" && err == nil
}

// classify reports whether a file is meant to be a spec or a base. If it only resembles one, reason says why it is not.
func classify(path string) (isSpec bool, reason string, err error) {
	if CheckRegular(path) != nil {
		return false, "it is not a regular file", nil
	}
	data, err := ReadPrefix(path, MaxSize+1)
	if err != nil {
		return false, "", err
	}
	text, err := DecodeText(data)
	if err != nil {
		if brokenSpec.Match(data) {
			return true, "", nil
		}
		return false, err.Error(), nil
	}
	syntax := ParseYAML(text)
	if syntax.Problems == nil && len(syntax.Roots) == 0 { // It may have been truncated or commented out.
		return false, "it has no content", nil
	}
	for _, root := range syntax.Roots {
		fields := topLevel(root)
		apiVersion, isCluster, named := textOf(fields["apiversion"]), strings.EqualFold(textOf(fields["kind"]), Kind), fields["metadata"] != nil
		switch {
		case strings.HasPrefix(strings.ToLower(apiVersion), "clusterctl/"), named && fields["extends"] != nil,
			isCluster && named && (!strings.Contains(apiVersion, ".") || hasSpecFields(fields["spec"])): // Other projects' groups have a dot.
			return true, "", nil
		case isCluster:
			reason = "it has kind " + Kind + ", but its apiVersion is not " + APIVersion
		case named && fields["kind"] == nil && apiVersion == "":
			reason = "it has metadata, but neither apiVersion nor extends"
		case !named && fields["spec"] != nil, fields["extends"] != nil && textOf(valueOf(readDocument(path, text).root, "kind")) == Kind:
			reason = unusedBase
		case root.Kind != yaml.MappingNode && brokenSpec.Match(text):
			reason = "it is not a mapping of fields"
		}
	}
	if syntax.Problems != nil && brokenSpec.Match(text) {
		return true, "", nil
	}
	return false, reason, nil
}

func hasSpecFields(n *yaml.Node) bool {
	return valueOf(n, "kubernetes", "version") != nil && valueOf(n, "provider") != nil && valueOf(n, "controlPlane") != nil
}

// topLevel returns the fields of a document by their names in lower case.
func topLevel(root *yaml.Node) map[string]*yaml.Node {
	fields := map[string]*yaml.Node{}
	if root.Kind == yaml.MappingNode {
		for _, e := range newReader().entries(nil, root, func(name string) *field.Path { return field.NewPath(name) }) {
			fields[strings.ToLower(e.name)] = e.value
		}
	}
	return fields
}
