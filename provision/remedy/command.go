package remedy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Command is a program and its arguments, or a run of arguments.
type Command []string

// String returns the words as a POSIX shell reads them. A control character becomes "?", so that the command stays on one line.
func (c Command) String() string {
	words := make([]string, len(c))
	for i, arg := range c {
		words[i] = Word(strings.Map(func(r rune) rune {
			if unicode.IsControl(r) {
				return '?'
			}
			return r
		}, arg))
	}
	return strings.Join(words, " ")
}

// MarshalText encodes the command as its line.
func (c Command) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText decodes the result of MarshalText.
func (c *Command) UnmarshalText(line []byte) error {
	*c = Split(string(line))
	return nil
}

// Clusterctl returns a command for a cluster, such as "etcd defrag".
func Clusterctl(command, spec string, args ...string) Command {
	return slices.Concat([]string{"clusterctl"}, strings.Fields(command), []string{spec}, args)
}

// Script returns a command that runs a shell script. The script is a format, whose verbs receive the words in quotes.
func Script(script string, words ...string) Command {
	quoted := make([]any, len(words))
	for i, word := range words {
		quoted[i] = Word(word)
	}
	return Command{"sh", "-c", fmt.Sprintf(script, quoted...)}
}

// Word returns one argument as a POSIX shell reads it. It prefers double quotes (XCU 2.2.3).
func Word(arg string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("@%+=:,./~_-", r)
	}
	switch {
	case arg != "" && !strings.ContainsFunc(arg, special):
		return arg
	case !strings.ContainsAny(arg, "\"$`\\!"):
		return `"` + arg + `"`
	default:
		return "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
	}
}

// shellPart matches white space, a quoted string, an escaped character or any other character.
var shellPart = regexp.MustCompile(`(?s)\s+|'[^']*'|"[^"]*"|\\.|.`)

// Split returns the words of a line that Command.String has written.
func Split(line string) (out Command) {
	inWord := false
	for _, part := range shellPart.FindAllString(line, -1) {
		if strings.TrimSpace(part) == "" {
			inWord = false
			continue
		}
		if !inWord {
			out, inWord = append(out, ""), true
		}
		switch {
		case len(part) > 1 && part[0] == '\\':
			part = part[1:]
		case len(part) > 1 && (part[0] == '\'' || part[0] == '"'):
			part = part[1 : len(part)-1]
		}
		out[len(out)-1] += part
	}
	return out
}
