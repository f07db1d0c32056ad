package finding

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

// Summarize names each failed check and its hosts, for output that has already shown the findings.
func Summarize(findings []Finding) (out remedy.Problems) {
	const mostHosts = 5
	var checks []string
	hosts := map[string][]string{}
	for _, f := range findings {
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
		out = append(out, remedy.Problem{Cause: line + " (see above)"})
	}
	return out
}

// Skipped is the code of the problem that Skip returns.
const Skipped = "skipped"

// Skip returns the error of a run that has left out a host.
func Skip(host string, why error) error {
	problem := remedy.Explain(why).Merge()
	problem.Code, problem.Host, problem.Cause = Skipped, host, host+" was skipped: "+problem.Cause
	return remedy.Reword(why, remedy.Problems{problem})
}
