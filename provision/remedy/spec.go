package remedy

import (
	"regexp"
	"strings"
)

// specPlaceholder matches a suggested command from a package that does not know the path of the spec.
var specPlaceholder = regexp.MustCompile(`\bclusterctl [a-z ]+ SPEC\b`)

// FillSpec replaces the SPEC placeholder in the suggested commands of text with path. An empty path keeps the placeholder.
func FillSpec(text, path string) string {
	if path == "" {
		return text
	}
	return specPlaceholder.ReplaceAllStringFunc(text, func(command string) string {
		return strings.TrimSuffix(command, "SPEC") + Word(path)
	})
}
