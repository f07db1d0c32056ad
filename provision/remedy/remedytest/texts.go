// Package remedytest collects what the program tells people to do, for tests of it.
package remedytest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	module     = "clusterctl/"
	remedyPath = module + "provision/remedy"
)

// built is a package as the compiler left it.
type built struct {
	ImportPath, Dir string
	GoFiles         []string
	Export          string   // file with its exported types
	EmbedFiles      []string // among them scripts
}

// compiled returns the packages of the main module, and where the types of all packages are that they import.
func compiled(t testing.TB, root string) (ours []built, exports map[string]string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-json=ImportPath,Dir,GoFiles,EmbedFiles,Export", "./...")
	cmd.Dir = root
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	exports = map[string]string{}
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p built
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return ours, exports
		} else if err != nil {
			t.Fatal(err)
		}
		exports[p.ImportPath] = p.Export
		if strings.HasPrefix(p.ImportPath, module) && p.ImportPath != remedyPath {
			ours = append(ours, p)
		}
	}
}

// advises finds text that tells people what to do.
var advises = regexp.MustCompile(`clusterctl (up|down|plan|upgrade|status|doctor|replace|unlock|ssh|kube|spec|bundle)|(; |: )(run|set|pass|use|give|see|remove|restore|install|build|wait|check|add|write|put|start|stop) [^%-]|\b(run|try) .*again`)

// Texts returns what the program at root says, by text with its places: remedies, and advice that is none. Line breaks
// are written as \n.
func Texts(t testing.TB, root string) (remedies, plain map[string][]string) {
	t.Helper()
	ours, exports := compiled(t, root)
	fset := token.NewFileSet()
	imports := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	remedies, plain = map[string][]string{}, map[string][]string{}
	for _, p := range ours {
		dir := strings.TrimPrefix(p.ImportPath, module)
		if strings.HasPrefix(dir, "e2e") || strings.Contains(dir, "test") || strings.Contains(dir, "standin") {
			continue // for tests
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			f, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, f)
		}
		info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
		if _, err := (&types.Config{Importer: imports}).Check(p.ImportPath, fset, files, info); err != nil {
			t.Fatal(err)
		}
		look := func(n ast.Node) bool {
			e, ok := n.(ast.Expr)
			if !ok {
				return true
			}
			tv := info.Types[e]
			if tv.Type != nil && tv.Type.String() == "github.com/spf13/cobra.Command" {
				return false // its help
			}
			at := fset.Position(e.Pos())
			place := fmt.Sprintf("%s/%s:%d", dir, filepath.Base(at.Filename), at.Line)
			if format := formatOf(info, e); format != "" {
				remedies[format] = append(remedies[format], place)
			}
			if tv.Value == nil || tv.Value.Kind() != constant.String {
				return true
			}
			text := strings.ReplaceAll(constant.StringVal(tv.Value), "\n", `\n`)
			switch {
			case text == "":
			case tv.Type.String() == remedyPath+".Text":
				remedies[text] = append(remedies[text], place)
			case advises.MatchString(text):
				plain[text] = append(plain[text], place)
			}
			return false
		}
		for _, f := range files {
			ast.Inspect(f, look)
		}
		for _, name := range p.EmbedFiles {
			if path.Ext(name) == ".sh" && p.ImportPath != module+"examples" { // Those scripts belong to the user.
				inScript(t, p.Dir, name, plain)
			}
		}
	}
	maps.DeleteFunc(plain, func(text string, _ []string) bool { return len(remedies[text]) > 0 })
	return remedies, plain
}

// inScript adds what a script tells people to do, which is for those to say who run it.
func inScript(t testing.TB, dir, name string, plain map[string][]string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if code, _, _ := strings.Cut(line, "# "); advises.MatchString(code) {
			plain[line] = append(plain[line], name)
		}
	}
}

// formatOf returns the format of a call of remedy.Textf or remedy.With.
func formatOf(info *types.Info, e ast.Expr) string {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return ""
	}
	f, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || f.Sel.Name != "Textf" && f.Sel.Name != "With" || info.Uses[f.Sel] == nil || info.Uses[f.Sel].Pkg() == nil || info.Uses[f.Sel].Pkg().Path() != remedyPath {
		return ""
	}
	for _, arg := range call.Args[:min(2, len(call.Args))] {
		if v := info.Types[arg].Value; v != nil && v.Kind() == constant.String {
			return strings.ReplaceAll(constant.StringVal(v), "\n", `\n`)
		}
	}
	return ""
}
