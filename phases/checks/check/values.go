package check

import (
	"cmp"
	"context"
	"fmt"

	"clusterctl/phases/report/finding"
)

// ambiguousValues warns about inline chart values that YAML 1.1 and YAML 1.2 read differently.
func ambiguousValues(_ context.Context, in Input) []finding.Finding {
	return specWarnings(in, finding.Finding{Check: "addons"})
}

// kubeletArgs warns about kubelet flags that disable a safeguard or exceed a node's addresses.
func kubeletArgs(_ context.Context, in Input) []finding.Finding {
	return specWarnings(in, finding.Finding{Check: "kubelet-args"})
}

// specWarnings returns a copy of f for each warning of the spec's validation that belongs to its check.
func specWarnings(in Input, f finding.Finding) (out []finding.Finding) {
	s := in.Cluster.Spec
	for _, p := range s.Warnings {
		if cmp.Or(p.Check, "addons") != f.Check {
			continue
		}
		f.Severity, f.Remedy = finding.SeverityWarning, p.Suggestion
		f.Message = fmt.Sprintf("%s:%d: %s: %s", cmp.Or(p.File, s.File), p.Line, p.Field, p.Message)
		out = append(out, f)
	}
	return out
}
