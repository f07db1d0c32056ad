package check

import (
	"cmp"
	"context"
	"fmt"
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
			out = append(out, wrongMachine(name, cmp.Or(h.SSH.Address, h.Address.String()), report.Owner(claim), report.Successor(claim.UID, name)))
		}
	}
	out = slices.Concat(out, ForeseeStuck(ctx, e, drained))
	if len(drained) > 0 {
		out = append(out, inadmissible(ctx, e, true)...)
	}
	return finding.Ignore(out, e.Cluster.Spec.Spec.Host.IgnorePreflight)
}

// wrongMachine refuses to reboot a machine that does not identify itself as the named host.
func wrongMachine(name, address string, owner observe.Owner, successor string) finding.Finding {
	why := "does not identify itself as a host of this cluster"
	switch {
	case owner == observe.Other:
		why = "belongs to another cluster"
	case successor != "":
		why = "identifies itself as " + successor
	}
	return finding.Refusal(name, fmt.Sprintf("cannot reboot this host, because the machine at %s %s", address, why),
		"check whether the address was reassigned or the machine was reinstalled")
}
