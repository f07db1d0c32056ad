package finding

import (
	"fmt"
	"slices"
	"strings"
)

// Summary names each failed check and its hosts, for output that has already shown the findings.
func (e *Error) Summary() string {
	const mostHosts = 5
	var checks, lines []string
	hosts := map[string][]string{}
	for _, f := range e.Findings {
		if f.Blocks() && !slices.Contains(checks, f.Check) {
			checks = append(checks, f.Check)
		}
		if f.Blocks() && f.Host != "" && !slices.Contains(hosts[f.Check], f.Host) {
			hosts[f.Check] = append(hosts[f.Check], f.Host)
		}
	}
	for _, check := range checks {
		line, names := fmt.Sprintf("the %q check failed", check), hosts[check]
		switch {
		case len(names) > mostHosts:
			line += fmt.Sprintf(" on %d hosts", len(names))
		case len(names) > 0:
			line += " on " + strings.Join(names, ", ")
		}
		lines = append(lines, line+" (see above)")
	}
	return strings.Join(lines, "\n")
}
