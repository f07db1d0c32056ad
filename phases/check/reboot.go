package check

import (
	"context"
	"slices"

	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/observe"
)

// Reboot checks that the hosts of a rolling reboot belong to the cluster, and that the drained ones can release their pods.
func Reboot(ctx context.Context, e *engine.Env, seen cluster.Observed, hosts, drained []string) []finding.Finding {
	out := e.Cluster.HalfRestored()
	for _, name := range hosts {
		h, _ := e.Cluster.Inventory.Get(name)
		claim, report := e.Cluster.Node(h).Claim(), seen.Reports[name]
		if report.Owner(claim) != observe.Ours || report.Successor(claim.UID, name) != "" {
			out = append(out, finding.Refusal(name, "the machine at this address is not the expected cluster member", ""))
		}
	}
	out = slices.Concat(out, ForeseeStuck(ctx, e, drained))
	if len(drained) > 0 {
		out = append(out, inadmissible(ctx, e, true)...)
	}
	return finding.Ignore(out, e.Cluster.Spec.Spec.Host.IgnorePreflight)
}
