package view

import (
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"clusterctl/provision/remedy"
)

// A message is stored on one line, which is the form that JSON and logs use. A semicolon separates its clauses, and a
// colon introduces a command. Text output gives each clause and each command its own line.

// clause is one statement of a message. The command is empty if the clause does not end with one.
type clause struct{ text, command string }

// programs are the first words of the commands that remedies suggest.
var programs = []string{
	"apt-get", "chronyc", "clusterctl", "df", "dnf", "dpkg", "du", "echo", "etcdctl", "helm", "hostnamectl", "ip", "journalctl",
	"kubectl", "make", "mkdir", "modprobe", "mv", "nft", "openssl", "rm", "sed", "setenforce", "ss", "ssh", "ssh-add", "ssh-keygen",
	"sysctl", "systemctl", "tail", "timedatectl", "ufw",
}

// clauses splits one line of a message.
func clauses(line string) []clause {
	var out []clause
	start := 0
	for _, end := range append(separators(line, "; "), len(line)) {
		if start < end {
			out = append(out, cutCommand(line[start:end]))
		}
		start = end + len("; ")
	}
	return out
}

// cutCommand separates a clause from the command that ends it.
func cutCommand(text string) clause {
	for _, i := range separators(text, ": ") {
		if rest := text[i+len(": "):]; isCommand(rest) {
			return clause{text[:i+len(":")], rest}
		}
	}
	return clause{text: text}
}

// isCommand reports whether text is a command line. A command that is followed by a colon and its output is not.
func isCommand(text string) bool {
	program, args, _ := strings.Cut(text, " ")
	known := slices.Contains(programs, program) || strings.HasPrefix(program, "PULUMI_HOME=")
	return known && args != "" && len(separators(args, ": ")) == 0
}

// separators returns the offsets of sep in text, except those inside quotes or parentheses.
func separators(text, sep string) []int {
	var out []int
	for i := 0; i < len(text); i++ {
		if strings.HasPrefix(text[i:], sep) {
			out = append(out, i)
		}
		i += enclosed(text, i)
	}
	return out
}

// enclosed returns the distance from the quote or parenthesis at text[i] to the one that closes it, or 0 if there is none.
func enclosed(text string, i int) int {
	closer := text[i]
	switch {
	case closer == '(':
		closer = ')'
	case closer == '\'' && i > 0 && !strings.ContainsRune(" =>", rune(text[i-1])): // an apostrophe
		return 0
	case closer != '\'' && closer != '"':
		return 0
	}
	return strings.IndexByte(text[i+1:], closer) + 1
}

// headline returns the first clause of a message. Progress shows only this part of a failure, because the command ends
// with the whole error.
func headline(text string) string {
	first, _, _ := strings.Cut(strings.ReplaceAll(strings.Join(lines(text), "\n"), ":\n", ": "), "\n")
	if ends := separators(first, "; "); len(ends) > 0 {
		first = first[:ends[0]]
	}
	return first
}

// message lays out text after the label. Each line of text is a separate problem, whose further clauses are indented.
func (o Output) message(label, text string) string {
	return o.layout(label, "  ", text)
}

// steps lays out a remedy after the label, with all clauses aligned.
func (o Output) steps(label, text string) string {
	return o.layout(label, "", text)
}

// layout wraps clauses to the output's width. It never wraps a command, so that the command can be copied.
func (o Output) layout(label, hanging, text string) string {
	var b strings.Builder
	margin := strings.Repeat(" ", ansi.StringWidth(label))
	for _, line := range lines(remedy.FillSpec(text, o.Spec)) {
		for _, c := range clauses(line) {
			b.WriteString(o.paragraph(label, c.text))
			if c.command != "" {
				b.WriteString(margin + hanging + "  " + c.command + "\n")
			}
			label = margin + hanging
		}
		label = margin
	}
	return b.String()
}
