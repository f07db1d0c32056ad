package check

import (
	"fmt"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
)

// Unchecked reports that a check could not read what it needs. The result is unknown, so it does not block.
func Unchecked(host, what string, err error) []finding.Finding {
	return []finding.Finding{{Host: host, Check: "api", Severity: finding.SeverityWarning, Message: fmt.Sprintf("cannot check %s: %v", what, err)}}
}

// unguarded reports that a guard could not read what it needs. It stops up, which would make the change that the guard
// is for. It does not stop a repair.
func unguarded(c *cluster.Model, what string, err error) []finding.Finding {
	out := Unchecked("", what, err)
	if c.Deferral == nil {
		out[0].Severity = finding.SeverityError
	}
	return out
}
