package spec

import (
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	// pathField matches the fields that name files. Those on hosts must be absolute, see fieldInfo.
	pathField = regexp.MustCompile(`^(path|source|manifest|\w+(Path|File|Files))$`)
	// commandField matches the fields with a program and its arguments.
	commandField = regexp.MustCompile(`^(command|\w+Command)$`)
)

// rebase makes the paths that bases set relative to the cluster's file. It runs after the merge, because one file can name
// a chart and another one its repository.
func (d *document) rebase(n *yaml.Node, s shape) {
	if n.Kind == yaml.SequenceNode && s.is(reflect.Slice) {
		for _, entry := range n.Content {
			d.rebase(entry, s.child(""))
		}
	}
	if n.Kind != yaml.MappingNode || !s.is(reflect.Struct) {
		return
	}
	fields := fieldsOf(s.t)
	for pair := range slices.Chunk(n.Content, 2) {
		f, known := find(fields, pair[0].Value)
		switch value := pair[1]; {
		case !known || f.absolute:
		case elem(f.typ) != nil:
			d.rebase(value, shapeOf(f.typ))
		case pathField.MatchString(f.name):
			for _, path := range append([]*yaml.Node{value}, value.Content...) {
				d.rebasePath(path)
			}
		case f.name == "chart" && !(Chart{Chart: value.Value, Repo: textOf(valueOf(n, "repo"))}).IsRemote():
			d.rebasePath(value)
		case commandField.MatchString(f.name) && len(value.Content) > 0 && strings.Contains(value.Content[0].Value, "/"):
			program := value.Content[0]
			if d.rebasePath(program); !strings.Contains(program.Value, "/") { // A bare name would be looked up in PATH.
				program.Value = "./" + program.Value
			}
		}
	}
}

func (d *document) rebasePath(n *yaml.Node) {
	dir := d.origin[n].dir
	if path := textOf(n); dir != "." && path != "" && path[0] != '~' && !filepath.IsAbs(path) && n.Style&yaml.TaggedStyle == 0 {
		n.Value, n.Tag = d.fromCluster(d.origin[n], path), "!!str"
	}
}

// textOf returns the text of a scalar, or "" for anything else.
func textOf(n *yaml.Node) string {
	if n == nil || isNull(n) {
		return ""
	}
	return n.Value
}
