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
	"slices"
	"strings"
	"testing"
)

const (
	module     = "clusterctl/"
	remedyPath = module + "provision/remedy"
)

// built is a compiled package.
type built struct {
	ImportPath, Dir string
	GoFiles         []string
	Export          string   // file with its exported types
	EmbedFiles      []string // among them scripts
}

// compiled returns the packages of the main module, and the export data files of all packages by import path.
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

// Value stands for a word of a command that is not a constant, and Values for any number of such words.
const (
	Value  = "%s"
	Values = "%s..."
)

// Suggestion is a command that the program suggests.
type Suggestion struct {
	Place string
	Words []string
}

// Advice is what the program tells people to do. The maps have the places of each text.
type Advice struct {
	Texts    map[string][]string // the formats of the steps, and their commands as lines
	Plain    map[string][]string // text that reads like advice, but is in no step
	Commands []Suggestion
}

// Collect reads the source of the program at root.
func Collect(t testing.TB, root string) Advice {
	t.Helper()
	ours, exports := compiled(t, root)
	fset := token.NewFileSet()
	imports := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	advice := Advice{Texts: map[string][]string{}, Plain: map[string][]string{}}
	for _, p := range ours {
		dir := strings.TrimPrefix(p.ImportPath, module)
		if strings.HasPrefix(dir, "e2e") {
			continue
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
		reader := sourceReader{Advice: &advice, info: info, fset: fset, dir: dir, extended: map[ast.Expr]bool{}}
		for _, f := range files {
			ast.Inspect(f, reader.visit)
		}
		for _, name := range p.EmbedFiles {
			if path.Ext(name) == ".sh" && p.ImportPath != module+"examples" { // Those scripts belong to the user.
				inScript(t, p.Dir, name, advice.Plain)
			}
		}
	}
	maps.DeleteFunc(advice.Plain, func(text string, _ []string) bool { return len(advice.Texts[text]) > 0 })
	return advice
}

// sourceReader collects the advice of one package.
type sourceReader struct {
	*Advice
	info     *types.Info
	fset     *token.FileSet
	dir      string
	extended map[ast.Expr]bool // the calls whose command a later call of Args continues
}

func (r sourceReader) visit(n ast.Node) bool {
	e, ok := n.(ast.Expr)
	if !ok {
		return true
	}
	if t := r.info.TypeOf(e); t != nil && t.String() == "github.com/spf13/cobra.Command" {
		return false // A command's help is no remedy.
	}
	at := r.fset.Position(e.Pos())
	place := fmt.Sprintf("%s/%s:%d", r.dir, filepath.Base(at.Filename), at.Line)
	if text, ok := r.constant(e); ok {
		if advises.MatchString(text) {
			r.Plain[text] = append(r.Plain[text], place)
		}
		return false
	}
	if call, name := r.remedyCall(e); name == "Do" || name == "Then" || name == "After" {
		if text, ok := r.constant(call.Args[0]); ok {
			r.Texts[text] = append(r.Texts[text], place)
		}
	}
	if words := r.command(e); len(words) > 0 && !r.extended[e] {
		line := strings.Join(words, " ")
		r.Commands, r.Texts[line] = append(r.Commands, Suggestion{place, words}), append(r.Texts[line], place)
	}
	return true
}

func (r sourceReader) constant(e ast.Expr) (string, bool) {
	if v := r.info.Types[e].Value; v != nil && v.Kind() == constant.String {
		return strings.ReplaceAll(constant.StringVal(v), "\n", `\n`), true
	}
	return "", false
}

// remedyCall returns the name of the function or method of package remedy that e calls, or "".
func (r sourceReader) remedyCall(e ast.Expr) (*ast.CallExpr, string) {
	if call, ok := e.(*ast.CallExpr); ok {
		if f, ok := call.Fun.(*ast.SelectorExpr); ok {
			if callee, ok := r.info.Uses[f.Sel].(*types.Func); ok && callee.Pkg() != nil && callee.Pkg().Path() == remedyPath {
				return call, callee.Name()
			}
		}
	}
	return nil, ""
}

// command returns the words of the command that e builds, or nil.
func (r sourceReader) command(e ast.Expr) []string {
	if literal, ok := e.(*ast.CompositeLit); ok && r.info.TypeOf(e).String() == remedyPath+".Command" {
		return r.words(literal.Elts, false)
	}
	call, name := r.remedyCall(e)
	if call == nil {
		return nil
	}
	words := r.words(call.Args, call.Ellipsis.IsValid())
	receiver := call.Fun.(*ast.SelectorExpr).X
	switch {
	case name == "Run" && r.info.TypeOf(call).String() == remedyPath+".Steps":
		return words
	case name == "Args":
		r.extended[receiver] = true
		return append(r.command(receiver), words...)
	case name == "Clusterctl":
		return slices.Concat([]string{"clusterctl"}, strings.Fields(words[0]), words[1:])
	}
	return nil
}

func (r sourceReader) words(args []ast.Expr, spread bool) (out []string) {
	for _, arg := range args {
		word, ok := r.constant(arg)
		if !ok {
			word = Value
		}
		out = append(out, word)
	}
	if spread {
		out[len(out)-1] = Values
	}
	return out
}

// inScript adds the lines of a script that read like advice. Advice belongs in the code that runs the script.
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
