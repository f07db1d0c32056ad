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

var record = flag.Bool("record", false, "write the current interface to testdata/interface.txt, for a release")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheChangelogNamesEveryRemoval(t *testing.T) {
	const list = "testdata/interface.txt"
	source := os.DirFS("../../..")
	current := slices.Concat(commands(cli.Commands(), "clusterctl"), specFields(t, source), sourceEntries(t, source))
	if *record {
		must(t, os.WriteFile(list, []byte(strings.Join(slices.Compact(slices.Sorted(slices.Values(current))), "\n")+"\n"), 0o644))
	}
	named := removals(string(read(t, "../../../CHANGELOG.md")))
	for entry := range strings.Lines(string(read(t, list))) {
		if entry = strings.TrimSpace(entry); !slices.Contains(current, entry) && !excused(entry, named) {
			t.Errorf("removed or changed: %s; restore it, or list `%s` under Removed in CHANGELOG.md", entry, userName(entry))
		}
	}
}

// removals returns the code spans in the first column of the table Removed, in the changelog's section Unreleased.
func removals(changelog string) (out []string) {
	_, section, _ := strings.Cut(changelog, "\n## Unreleased\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, table, _ := strings.Cut(section, "\n### Removed\n")
	table, _, _ = strings.Cut(table, "\n### ")
	for _, cell := range regexp.MustCompile(`(?m)^\|([^|]*)`).FindAllString(table, -1) {
		for _, span := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cell, -1) {
			out = append(out, span[1])
		}
	}
	return out
}

// userName returns the name by which the changelog refers to an entry of the interface.
func userName(entry string) string {
	kind, name, _ := strings.Cut(entry, " ")
	switch kind {
	case "command", "flag":
		return strings.TrimPrefix(name, "clusterctl ")
	case "field":
		return strings.TrimPrefix(name, ".")
	case "value":
		field, value, _ := strings.Cut(strings.TrimPrefix(name, "."), " ")
		return field + ": " + strings.Trim(value, `"`)
	case "json":
		return strings.Fields(name)[1]
	case "exit":
		return "exit " + strings.Fields(name)[0]
	}
	return name
}

// excused reports whether one of the names is the entry, or the command or spec field that contains it.
func excused(entry string, names []string) bool {
	own := userName(entry)
	return slices.ContainsFunc(names, func(name string) bool {
		rest, ok := strings.CutPrefix(own, name)
		return ok && (rest == "" || strings.ContainsAny(rest[:1], " .[:"))
	})
}

func TestOnlyTheUnreleasedRemovalsExcuseAnEntry(t *testing.T) {
	names := removals("# Changelog\n\n## Unreleased\n\n### Removed\n\n" +
		"| `upgrade --back`, `cis` | Use `upgrade --rollback` |\n| `spec.host.ufw`, `spec.network.cni: calico`, `exit 7` | None |\n" +
		"\n### Changed\n\n| `status` | None |\n\n## Earlier\n\n### Removed\n\n| `down` | None |\n")
	for entry, want := range map[string]bool{
		"flag clusterctl upgrade --back":     true,
		"flag clusterctl upgrade --backup":   false,
		"flag clusterctl upgrade --rollback": false,
		"command clusterctl upgrade":         false,
		"flag clusterctl cis --output":       true,
		"command clusterctl status":          false,
		"command clusterctl down":            false,
		`value .spec.host.ufw "manage"`:      true,
		`value .spec.network.cni "calico"`:   true,
		`value .spec.network.cni "cilium"`:   false,
		"exit 7 rehearsal.Findings":          true,
		"exit 6 audit.Findings":              false,
	} {
		if got := excused(entry, names); got != want {
			t.Errorf("%s: excused %v, want %v", entry, got, want)
		}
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
	AnyOf      []schema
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
		for _, alternative := range s.AnyOf {
			walk(alternative, at)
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
	exitCode = regexp.MustCompile(`(?m)^\texit(\w+) += (\d+)\b`)
	// exportedExitCode matches the codes that the packages of errors define.
	exportedExitCode = regexp.MustCompile(`(?m)^const Exit(\w+) = (\d+)$`)
	// printed matches the files whose types commands print as JSON.
	printed = regexp.MustCompile(`^(cmd/internal/(cli|view)/\w+|components/bundle/(manifest|verify|notices/notices)|provision/spec/problem|phases/(diagnostics/)?conformance/results)\.go$`)
	// embedded matches the files whose types are part of the results in package view.
	embedded = regexp.MustCompile(`(status/(components|status|virtualip)|certs/certs|cis/cis|triage/triage|etcdapi/health|defrag/defrag|upgrade/path|` +
		`engine/stages|session/plan|check/downtime|withdrawal/withdrawal|resource/(grant|change)|provision/provision|state/history)\.go$`)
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
		if m := exportedExitCode.FindSubmatch(text); m != nil && strings.HasPrefix(name, "phases/") {
			out = append(out, "exit "+string(m[2])+" "+path.Base(path.Dir(name))+"."+string(m[1]))
		}
		if printed.MatchString(name) || embedded.MatchString(name) {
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
