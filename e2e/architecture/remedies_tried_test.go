package architecture

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"clusterctl/provision/remedy/remedytest"
)

// TestRemediesAreQuotedInTests requires that a test file quotes each remedy, or a distinctive part of it. It does not
// prove that the test runs or follows the advice.
func TestRemediesAreQuotedInTests(t *testing.T) {
	places, _ := remedytest.Texts(t, ".")
	texts := slices.Sorted(maps.Keys(places))
	said := adviceOf(texts)
	by := map[string][]string{}
	for words, tests := range expected(t) {
		for _, text := range append(meant(said, words, having(texts, words)), quotedWhole(texts, words)...) {
			by[text] = append(by[text], tests...)
		}
	}
	for _, a := range said {
		if len(by[a.text]) == 0 {
			t.Errorf("%s: no test quotes: %s", strings.Join(places[a.text], ", "), a.text)
			continue
		}
		slices.Sort(by[a.text])
		t.Logf("%s\n\t%s", a.text, strings.Join(slices.Compact(by[a.text]), ", "))
	}
}

// enough is how many characters of a text are not there by chance.
const enough = 12

// values are what is filled in, and ends of lines.
var values = regexp.MustCompile(`%(\[\d\])?[a-z]|\\n`)

// advice is a text as it is behind an error: those of its parts between the values that the fewest texts have.
type advice struct {
	text string
	own  []string
	also int // texts that have them
}

func adviceOf(texts []string) (out []advice) {
	for _, text := range texts {
		a := advice{text: text, also: len(texts)}
		for _, part := range values.Split("; "+text, -1) {
			n := having(texts, part)
			if n < a.also {
				a.own, a.also = nil, n
			}
			if n == a.also {
				a.own = append(a.own, part)
			}
		}
		if strings.ContainsFunc(strings.Join(a.own, ""), unicode.IsLetter) { // else it joins others
			out = append(out, a)
		}
	}
	return out
}

// having returns how many texts have a part.
func having(texts []string, part string) (n int) {
	for _, text := range texts {
		if strings.Contains("; "+text, part) {
			n++
		}
	}
	return n
}

// meant returns the texts that a test looks for with these words, which are in so many: those that share the most with
// them. One word is a name, a path or an argument.
func meant(said []advice, words string, also int) (out []string) {
	if !strings.Contains(words, " ") {
		return nil
	}
	longest := 1
	for _, a := range said {
		n := a.shared(words, also)
		if n > longest {
			longest, out = n, nil
		}
		if n == longest {
			out = append(out, a.text)
		}
	}
	return out
}

// quotedWhole returns the texts that the words contain in full. A repair's line consists of several texts.
func quotedWhole(texts []string, words string) (out []string) {
	for _, text := range texts {
		if len(text) >= enough && len(words) >= enough && !slices.ContainsFunc(literalParts(text), func(part string) bool { return !strings.Contains(words, part) }) {
			out = append(out, text)
		}
	}
	return out
}

var partsByText = map[string][]string{}

func literalParts(text string) []string {
	if partsByText[text] == nil {
		partsByText[text] = values.Split(text, -1)
	}
	return partsByText[text]
}

// shared returns the length of the longest part that the words have, or of the words where they are in a part and in
// no more texts than it.
func (a advice) shared(words string, also int) (longest int) {
	for _, part := range a.own {
		bare := strings.TrimLeft(part, " ;:,()")
		switch {
		case strings.HasPrefix(part, "; ") && strings.Contains("; "+words, part),
			len(bare) >= enough && strings.Contains(words+" ", bare):
			longest = max(longest, len(bare))
		case len(words) >= 2*enough && also <= a.also && strings.Contains(part, words):
			longest = max(longest, len(words))
		}
	}
	return longest
}

// expected returns the texts in tests, by text with the tests that have it.
func expected(t *testing.T) map[string][]string {
	t.Helper()
	out := map[string][]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, decl := range f.Decls {
			name := "cases"
			if fn, ok := decl.(*ast.FuncDecl); ok {
				name = fn.Name.Name
			}
			ast.Inspect(decl, func(n ast.Node) bool {
				if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
					if words, err := strconv.Unquote(lit.Value); err == nil {
						out[words] = append(out[words], filepath.Dir(path)+" "+name)
					}
				}
				return true
			})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}
