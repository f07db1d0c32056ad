package check

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/components/resource/diff"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

var (
	// plainToken matches a word of a sentence or the name of a setting, with its punctuation.
	plainToken = regexp.MustCompile(`^['"(\[]*([A-Za-z]*)=?['")\],.:]*$`)
	letters    = regexp.MustCompile(`[A-Za-z]+`)
)

// rejectedLine reports a message of systemd that starts with FILE:LINE. systemd quotes the value of the line, also
// unescaped or in part, so only the plain words that the value does not contain are kept.
func (s settingsOf) rejectedLine(f resource.File, said string) finding.Finding {
	place, reason, _ := strings.Cut(said, " ")
	number, _ := strconv.Atoi(strings.Trim(strings.TrimPrefix(place, f.Path), ":"))
	value := valueAt(string(f.Content), number)
	inValue := letters.FindAllString(value, -1)
	tokens := strings.Fields(reason)
	for i, token := range tokens {
		if parts := plainToken.FindStringSubmatch(token); parts == nil || slices.Contains(inValue, parts[1]) {
			tokens[i] = diff.Hidden
		}
	}
	tokens = slices.CompactFunc(tokens, func(a, b string) bool { return a == diff.Hidden && b == diff.Hidden })
	if f.Secret {
		tokens = []string{"(the details are hidden because the entry is secret)"}
	}
	out := s.failure(f, "systemd rejects %s %s", place, strings.Join(tokens, " "))
	if strings.Contains(reason, "specifier") && strings.Contains(value, "%") {
		out.Remedy = remedy.Do("write %%%% for each literal percent sign in that line")
	}
	return out
}

// valueAt returns the value of the setting that includes a line of a unit file, or the whole file if there is no such line.
func valueAt(content string, number int) string {
	setting, line := "", 0
	for text := range strings.Lines(content) {
		setting, line = setting+text, line+1
		if trimmed := strings.TrimSpace(text); strings.HasSuffix(trimmed, `\`) || strings.IndexAny(trimmed, "#;") == 0 {
			continue
		}
		if number > 0 && line >= number {
			return setting[strings.IndexByte(setting, '=')+1:]
		}
		setting = ""
	}
	return content
}
