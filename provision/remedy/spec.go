package remedy

import (
	"regexp"
	"slices"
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

// ForSpec returns the steps with path in place of the SPEC placeholder. An empty path keeps the placeholder.
func (s Steps) ForSpec(path string) Steps {
	out := s.Map(func(text string) string { return FillSpec(text, path) })
	for _, step := range out {
		if i := slices.Index(step.Command, "SPEC"); i > 0 && step.Command[0] == "clusterctl" && path != "" {
			step.Command[i] = path
		}
	}
	return out
}

// ForSpec returns the problem with path in place of the SPEC placeholder.
func (p Problem) ForSpec(path string) Problem {
	p.Cause, p.Steps = FillSpec(p.Cause, path), p.Steps.ForSpec(path)
	return p
}

// ForSpec returns the problems with path in place of the SPEC placeholder.
func (ps Problems) ForSpec(path string) (out Problems) {
	for _, p := range ps {
		out = append(out, p.ForSpec(path))
	}
	return out
}
