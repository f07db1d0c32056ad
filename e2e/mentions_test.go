//go:build e2e

package e2e

import (
	"regexp"
	"strings"
)

// clauseBreak matches the end of a clause in both forms of a message: on one line, and laid out for a terminal.
var clauseBreak = regexp.MustCompile(`; |\n +`)

// mentions reports whether the output contains the text, which may span the lines of a laid-out message.
func mentions(output, text string) bool {
	if strings.Contains(output, text) {
		return true
	}
	output = clauseBreak.ReplaceAllString(output, "; ")
	return strings.Contains(strings.ReplaceAll(output, ":; ", ": "), text)
}
