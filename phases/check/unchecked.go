package check

import (
	"fmt"

	"clusterctl/phases/finding"
)

// unchecked reports that a check could not read what it needs. The result is unknown, so it does not block.
func unchecked(host, what string, err error) []finding.Finding {
	return []finding.Finding{{Host: host, Check: "api", Severity: finding.SeverityWarning, Message: fmt.Sprintf("cannot check %s: %v", what, err)}}
}
