package compat

import (
	"encoding/json"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/cmd/internal/cli"
)

var extend = flag.Bool("extend", false, "add the current interface to testdata/interface.txt, before a release")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheReleasedInterfaceOnlyGrows(t *testing.T) {
	const list = "testdata/interface.txt"
	source := os.DirFS("../../..")
	current := slices.Concat(commands(cli.Commands(), "clusterctl"), specFields(t, source), sourceEntries(t, source))
	released := strings.Split(strings.TrimSpace(string(read(t, list))), "\n")
	for _, entry := range released {
		if !slices.Contains(current, entry) {
			t.Errorf("removed or changed: %s", entry)
		}
	}
	if *extend {
		all := slices.Compact(slices.Sorted(slices.Values(append(released, current...))))
		must(t, os.WriteFile(list, []byte(strings.Join(all, "\n")+"\n"), 0o644))
	}
}

// commands includes hidden commands and flags, and every alias.
func commands(cmd *cobra.Command, name string) []string {
	out := []string{"command " + name}
	add := func(f *pflag.Flag) {
		out = append(out, "flag "+name+" --"+f.Name)
		if f.Shorthand != "" {
			out = append(out, "flag "+name+" -"+f.Shorthand)
		}
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	for _, sub := range cmd.Commands() {
		for _, alias := range append([]string{sub.Name()}, sub.Aliases...) {
			out = append(out, commands(sub, name+" "+alias)...)
		}
	}
	return out
}

type schema struct {
	Ref        string            `json:"$ref"`
	Defs       map[string]schema `json:"$defs"`
	Properties map[string]json.RawMessage
	Items      *schema
	Enum       []json.RawMessage
}

// specFields lists the path of every field, and each value of an enumeration.
func specFields(t *testing.T, source fs.FS) (out []string) {
	text, err := fs.ReadFile(source, "provision/spec/schema.json")
	must(t, err)
	var root schema
	must(t, json.Unmarshal(text, &root))
	var walk func(s schema, at string)
	walk = func(s schema, at string) {
		if s.Ref != "" {
			walk(root.Defs[path.Base(s.Ref)], at)
		}
		if s.Items != nil {
			walk(*s.Items, at+"[]")
		}
		for _, value := range s.Enum {
			out = append(out, "value "+at+" "+string(value))
		}
		for name, raw := range s.Properties {
			out = append(out, "field "+at+"."+name)
			if string(raw) != "true" { // the schema of any value
				var field schema
				must(t, json.Unmarshal(raw, &field))
				walk(field, at+"."+name)
			}
		}
	}
	walk(root, "")
	return out
}

var (
	metric   = regexp.MustCompile(`(?:TYPE clusterctl_|gauge\("clusterctl_|\bg\.(?:add|findings)\(")(\w+)`)
	exitCode = regexp.MustCompile(`(?m)^\texit(\w+) += (\d+)$`)
	// printed matches the files whose types commands print as JSON.
	printed = regexp.MustCompile(`^(cmd/internal/(cli|view)/\w+|components/bundle/(manifest|verify|notices/notices)|provision/spec/problem|phases/conformance/results)\.go$`)
)

// sourceEntries reads metric names, exit codes and JSON fields from the source, because scripts and other modules
// define some of them.
func sourceEntries(t *testing.T, source fs.FS) (out []string) {
	must(t, fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if ext := path.Ext(name); err != nil || entry.IsDir() || ext != ".go" && ext != ".sh" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(source, name)
		for _, m := range metric.FindAllSubmatch(text, -1) {
			out = append(out, "metric clusterctl_"+string(m[1]))
		}
		if printed.MatchString(name) {
			out = append(out, jsonFields(t, name, text)...)
			for _, m := range exitCode.FindAllSubmatch(text, -1) {
				out = append(out, "exit "+string(m[2])+" "+string(m[1]))
			}
		}
		return err
	}))
	return out
}

// jsonFields names each field after the type or function that declares it.
func jsonFields(t *testing.T, name string, text []byte) (out []string) {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	must(t, err)
	owner := ""
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			owner = n.Name.Name
		case *ast.TypeSpec:
			owner = n.Name.Name
		case *ast.Field:
			if n.Tag == nil {
				continue
			}
			if key, _, _ := strings.Cut(reflect.StructTag(strings.Trim(n.Tag.Value, "`")).Get("json"), ","); key != "" && key != "-" {
				out = append(out, "json "+file.Name.Name+"."+owner+" "+key)
			}
		}
	}
	return out
}
