package architecture

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// messageFields hold sentences for people, by the type that declares them.
var messageFields = map[string][]string{
	"finding.Finding": {"Message", "Remedy"}, "pending.Operation": {"Message"}, "provision.Change": {"Detail"}, "remedy.Repair": {"Action"},
	"event.Event": {"Text"}, "plan.Step": {"Why"}, "state.Run": {"Error"}, "status.Rollout": {"Reason"},
}

// TestMessagesAreNotParsed keeps decisions on typed values.
func TestMessagesAreNotParsed(t *testing.T) {
	product := slices.DeleteFunc(list(t), func(p pkg) bool {
		return !fits("phases*", p.path()) && p.path() != "cmd/internal/cli" || len(p.GoFiles) == 0
	})
	files := token.NewFileSet()
	imports := compiledImporter(t, files, product)
	for _, p := range product {
		for _, where := range parsedMessages(typeCheck(t, files, imports, sourcesOf(t, p))) {
			if at := files.Position(where); at.Filename != "phases/storage/state/resume.go" { // It decodes the journal.
				t.Errorf("%s takes a message or a command line apart", at)
			}
		}
	}
	const example = `package example
import ("strings"; "clusterctl/phases/report/finding"; "clusterctl/provision/remedy")
func f(f finding.Finding) {
	_ = strings.HasSuffix(f.Message, "failed")
	_, _, _ = strings.Cut(f.Remedy.String(), ": ")
	_ = remedy.Split("clusterctl up")
	_ = strings.HasPrefix(f.Code, "crash-loop/")
}`
	if got := parsedMessages(typeCheck(t, files, imports, map[string]string{"example.go": example})); len(got) != 3 {
		t.Errorf("the check found %d of the three cases in an example", len(got))
	}
}

func parsedMessages(parsed []*ast.File, info *types.Info) (out []token.Pos) {
	searches := regexp.MustCompile(`^strings\.(Contains|Cut|Fields|Has|Index|Replace|Split|Trim(Prefix|Suffix))`)
	for _, file := range parsed {
		for node := range ast.Preorder(file) {
			if call, ok := node.(*ast.CallExpr); ok {
				name := types.ExprString(call.Fun)
				if name == "remedy.Split" || searches.MatchString(name) && isMessage(info, call.Args[0]) {
					out = append(out, call.Pos())
				}
			}
		}
	}
	return out
}

func isMessage(info *types.Info, e ast.Expr) bool {
	for node := range ast.Preorder(e) {
		if field, ok := node.(*ast.SelectorExpr); ok && info.TypeOf(field.X) != nil && slices.Contains(messageFields[path.Base(info.TypeOf(field.X).String())], field.Sel.Name) {
			return true
		}
	}
	return false
}

// TestCommandsAreNotFoundByName keeps lists of programs out of the packages that quote and lay out commands.
func TestCommandsAreNotFoundByName(t *testing.T) {
	program := regexp.MustCompile(`["|(](kubectl|systemctl|journalctl|rm|ssh|apt-get)["|)]`)
	for _, p := range list(t) {
		if p.path() != "provision/remedy" && p.path() != "cmd/internal/view" {
			continue
		}
		for name, source := range sourcesOf(t, p) {
			for line := range strings.Lines(source) {
				if len(program.FindAllString(line, 2)) > 1 {
					t.Errorf("%s lists programs: %s", name, line)
				}
			}
		}
	}
}
