package check

import (
	"context"
	"fmt"
	"strings"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// foreignProviderIDs reports the Nodes that have taken the ID of an autoscaled host before the admission policy existed.
// A provider ID cannot be changed.
func foreignProviderIDs(_ context.Context, in Input) (out []finding.Finding) {
	if in.Observed.Nodes == nil {
		return nil
	}
	for _, n := range in.Observed.Nodes.Items {
		if host, ours := strings.CutPrefix(n.Spec.ProviderID, "clusterctl://"); ours && host != n.Name {
			out = append(out, finding.Finding{Check: "provider-id", Severity: finding.SeverityWarning,
				Message: fmt.Sprintf("node %s has the provider ID of another host, %q, so it can get that host's labels and pods", n.Name, n.Spec.ProviderID),
				Remedy:  remedy.Do("check whether the host is compromised").Then("then drain and delete its Node, and apply the spec so that it registers again")})
		}
	}
	return out
}
