package spec

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"clusterctl/provision/remedy"

	"golang.org/x/text/unicode/runenames"
)

// structure matches the start of a line up to its value: indentation, list dashes, a plain key, and the space after it.
var structure = regexp.MustCompile(`^[-\s\p{Zs}\p{Cf}]*([\w./-]+[\p{Zs}\p{Cf}]*:[\s\p{Zs}\p{Cf}]*)?`)

// blockScalar matches a line whose value is the more deeply indented text below it.
var blockScalar = regexp.MustCompile(`[:-] +[|>][-+0-9]*\s*(#.*)?$`)

// typos finds what editors and web pages leave in a spec and the YAML parser does not name. It only explains a file that
// was rejected, and it skips comments and values, in which these characters are valid.
func typos(data []byte) []Problem {
	var out []Problem
	block := -1 // indentation of the key of the current block scalar
	for i, line := range strings.Split(string(data), "\n") {
		indent := len(line) - len(strings.TrimLeft(line, " "))
		if strings.Trim(line, " \r") == "" || block >= 0 && indent > block {
			continue
		}
		if block = -1; blockScalar.MatchString(line) {
			block = len(line) - len(strings.TrimLeft(line, " -"))
			if !strings.Contains(line, ":") {
				block = indent
			}
		}
		if p, found := typo(line, indent); found {
			p.Line = i + 1
			out = append(out, p)
		}
	}
	return out
}

var (
	bareToken        = regexp.MustCompile(`(^- |\[|\[.*,) *%[a-z]`)
	quotedOrComment  = regexp.MustCompile(`"[^"]*"|'[^']*'|#.*`)
	controlCharacter = regexp.MustCompile(`[^\P{Cc}\t\r\x{85}]`)
)

func typo(line string, indent int) (Problem, bool) {
	switch text := line[indent:]; {
	case strings.HasPrefix(text, "```") || strings.HasPrefix(text, "~~~"):
		return Problem{Column: indent + 1, Message: "a Markdown code fence is not YAML", Suggestion: remedy.Do("delete this line")}, true
	case strings.HasPrefix(text, "\t"):
		return Problem{Column: indent + 1, Message: "the line is indented with a tab", Suggestion: remedy.Do("indent with spaces")}, true
	case controlCharacter.MatchString(text):
		return Problem{Column: indent + 1, Message: "invalid YAML: control characters are not allowed"}, true
	case bareToken.MatchString(quotedOrComment.ReplaceAllString(text, "")):
		return Problem{Column: indent + 1, Message: "a YAML value cannot start with a percent sign", Suggestion: remedy.Do("put the token in quotes")}, true
	}
	for i, r := range []rune(structure.FindString(line)) {
		if r <= unicode.MaxASCII {
			continue
		}
		p := Problem{Column: i + 1, Message: fmt.Sprintf("unexpected %s (%U) in column %d", strings.ToLower(runenames.Name(r)), r, i+1), Suggestion: remedy.Do("replace it with an ordinary space")}
		if unicode.Is(unicode.Cf, r) {
			p.Suggestion = remedy.Do("delete this invisible character")
		}
		return p, true
	}
	return Problem{}, false
}

// withTypos adds the typos in data to the problems of a rejected file. A typo replaces other problems on its line.
func withTypos(problems []Problem, data []byte) []Problem {
	out := typos(data)
	explained := map[int]bool{}
	for _, p := range out {
		explained[p.Line] = true
	}
	for _, p := range problems {
		if !explained[p.Line] {
			out = append(out, p)
		}
	}
	return sortProblems(out)
}
