package static

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// sshConfig is a user's OpenSSH configuration (ssh_config(5)). nil says nothing.
type sshConfig struct {
	path  string
	user  string // who runs this program
	lines []configLine
	err   error // why it cannot be read, or a file that it includes
}

// configLine is one line: a keyword and its arguments.
type configLine struct {
	at      string // file:line
	keyword string // in lower case
	args    []string
	files   [][]configLine // of an Include
}

// Files that include each other end here, as they do for ssh (readconf.c: READCONF_MAX_DEPTH).
const maxIncludes = 16

// readSSHConfig reads ~/.ssh/config; nil when there is none.
func readSSHConfig(home, user string) *sshConfig {
	c := &sshConfig{path: filepath.Join(home, ".ssh", "config"), user: user}
	c.lines, c.err = readConfigFile(home, c.path, 0)
	if errors.Is(c.err, fs.ErrNotExist) {
		return nil
	}
	return c
}

func readConfigFile(home, path string, depth int) ([]configLine, error) {
	if depth > maxIncludes {
		return nil, fmt.Errorf("read %s: Include is nested more than %d levels deep", path, maxIncludes)
	}
	text, err := spec.ReadText(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the SSH configuration: %w", err)
	}
	var out []configLine
	for i, line := range strings.Split(string(text), "\n") {
		words := splitWords(line)
		if len(words) == 0 {
			continue
		}
		l := configLine{at: fmt.Sprintf("%s:%d", path, i+1), keyword: strings.ToLower(words[0]), args: words[1:]}
		if l.keyword == "proxycommand" { // A shell reads the rest of the line, with its quotes.
			l.args = []string{strings.TrimLeft(strings.TrimSpace(line)[len(l.keyword):], " \t=")}
		}
		if l.keyword == "include" {
			if l.files, err = readIncluded(home, l.args, depth+1); err != nil {
				if depth > 0 {
					return nil, err
				}
				return nil, fmt.Errorf("%s: include: %w", l.at, err)
			}
		}
		out = append(out, l)
	}
	return out, nil
}

// splitWords takes a line apart: a keyword, which one = may follow, and arguments separated by blanks, also
// in double quotes. A comment ends it (ssh_config(5), misc.c: argv_split).
func splitWords(line string) []string {
	var out []string
	var word strings.Builder
	var quote byte
	begun, equals := false, false
	end := func() {
		if begun {
			out = append(out, word.String())
		}
		word.Reset()
		begun = false
	}
	for i := range len(line) {
		c := line[i]
		switch {
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteByte(c)
		case c == '"' || c == '\'':
			quote, begun = c, true
		case c == ' ' || c == '\t' || c == '\r' || c == '\f':
			end()
		case c == '=' && !equals && (len(out) == 0 && begun || len(out) == 1 && !begun):
			equals = true
			end()
		case c == '#' && !begun:
			return out
		default:
			begun = true
			word.WriteByte(c)
		}
	}
	end()
	return out
}

// readIncluded reads the files that an Include names; a pattern that names none is fine, and so is a link to none.
func readIncluded(home string, patterns []string, depth int) ([][]configLine, error) {
	var out [][]configLine
	for _, pattern := range patterns {
		if rest, ok := strings.CutPrefix(pattern, "~/"); ok {
			pattern = filepath.Join(home, rest)
		} else if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(home, ".ssh", pattern)
		}
		paths, err := filepath.Glob(pattern)
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			lines, err := readConfigFile(home, path, depth)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, err
			}
			out = append(out, lines)
		}
	}
	return out, nil
}

// expand replaces the tokens of a value (ssh_config(5), TOKENS); one that is not in the table is an error.
func (c *sshConfig) expand(keyword, value string, tokens map[byte]string) (string, error) {
	var out strings.Builder
	for i := 0; i < len(value); i++ {
		if value[i] != '%' {
			out.WriteByte(value[i])
			continue
		}
		i++
		if i < len(value) && value[i] == '%' {
			out.WriteString(cmp.Or(tokens['%'], "%"))
			continue
		}
		text, ok := "", false
		if i < len(value) {
			text, ok = tokens[value[i]]
		}
		if !ok {
			return "", remedy.With(fmt.Errorf("%s: %s %s contains an unsupported %% token", c.path, keyword, value),
				remedy.Do("replace the token with a literal value, or set the equivalent field in the spec"))
		}
		out.WriteString(text)
	}
	return out.String(), nil
}
