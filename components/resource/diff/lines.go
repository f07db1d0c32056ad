package diff

import (
	"regexp"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"
)

// lines records the removed and added lines of a text, except blank ones.
func (c *comparison) lines(field, live, want string) {
	from, to := splitLines(live), splitLines(want)
	shownFrom, shownTo := c.old.lines(from), c.new.lines(to)
	for _, edit := range edits(from, to) {
		for _, line := range shownFrom[edit.I1:edit.I2] {
			c.add(field, &line, nil)
		}
		for _, line := range shownTo[edit.J1:edit.J2] {
			c.add(field, nil, &line)
		}
	}
}

// edits returns the ranges in which two sequences differ.
func edits(from, to []string) []difflib.OpCode {
	return slices.DeleteFunc(difflib.NewMatcherWithJunk(from, to, false, nil).GetOpCodes(), func(op difflib.OpCode) bool { return op.Tag == 'e' })
}

func splitLines(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
}

var (
	// assignment splits a line into a comment or list marker, a name, a separator and a value.
	assignment = regexp.MustCompile(`^((?:[#;]+\s*|- +)*["']?)([\w./-]+)(["']?\s*(?:=\s*|:\s+|:$))(.*)$`)
	section    = regexp.MustCompile(`^\[.*\]\s*(?:#.*)?$`)
	// commandDirective is a systemd directive whose value is a command line, an environment or inline data.
	commandDirective = regexp.MustCompile(`^(?:Environment|Exec\w+|StandardInput\w+)$`)
)

// scope is a line that encloses the more indented lines after it.
type scope struct {
	indent int
	line   string
}

// lines filters each line of a text. A line is judged together with its section and the lines that enclose it, because
// a secret and its name can be on different lines.
func (f filter) lines(lines []string) []string {
	var scopes []scope
	var heading, lastName string
	script := len(lines) > 0 && strings.HasPrefix(lines[0], "#!")
	inPEM, continued := false, false
	out := make([]string, len(lines))
	for i, raw := range lines {
		line := strings.TrimSpace(raw)
		indent := strings.Index(raw, line)
		if strings.HasPrefix(line, "- ") { // A YAML list may have the indentation of its parent.
			indent++
		}
		scopes = slices.DeleteFunc(scopes, func(s scope) bool { return s.indent >= indent })
		context := heading
		for _, s := range scopes {
			context += "\n" + s.line
		}
		parts := assignment.FindStringSubmatch(line)
		switch {
		case inPEM || strings.Contains(line, "-----BEGIN"):
			out[i], inPEM = Hidden, !strings.Contains(line, "-----END")
		case continued && hides(lines[i-1]):
			out[i] = Hidden
		case continued:
			out[i] = f.command(line)
		case section.MatchString(line):
			out[i], heading, lastName = f.text(line), line, ""
		case parts != nil:
			lastName = parts[2]
			out[i] = parts[1] + f.name(parts[2]) + parts[3] + f.assigned(context, parts[2], parts[4], script)
		case script && !strings.HasPrefix(line, "#"):
			out[i] = f.command(line)
		default:
			out[i] = f.value(context+"\n"+lastName, line)
		}
		scopes, continued = append(scopes, scope{indent, line}), strings.HasSuffix(line, `\`)
	}
	return out
}

// assigned filters the value in an assignment.
func (f filter) assigned(context, name, value string, script bool) string {
	switch {
	case knownVariable.MatchString(name):
		return f.text(value)
	case (script || commandDirective.MatchString(name)) && !hides(name):
		return f.command(value)
	}
	return f.value(context+"\n"+name, value)
}
