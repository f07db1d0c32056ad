package check

import (
	"context"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/timescale"
)

// workloads judges what people run in the cluster.
func workloads(ctx context.Context, in Input) []finding.Finding {
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	found, err := in.Triage(ctx, in.Kube, in.Cluster.Spec.Path, drainOptions(in), in.Parallel)
	if err != nil {
		return []finding.Finding{{Check: "workloads", Severity: finding.SeverityWarning, Message: "cannot check workloads: " + err.Error()}}
	}
	return found
}
