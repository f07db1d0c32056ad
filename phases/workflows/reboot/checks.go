package reboot

import (
	"cmp"
	"context"
	"fmt"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Checks returns the checks that only a rolling reboot runs.
func Checks() []check.Check {
	return []check.Check{
		{Code: "reboot-identity", Blocks: check.Reboot,
			Doc: "Each machine that is to be rebooted identifies itself as that host of this cluster.",
			Run: rebootIdentities},
	}
}

// rebootIdentities checks that the hosts of a rolling reboot belong to the cluster.
func rebootIdentities(_ context.Context, in check.Input) ([]finding.Finding, error) {
	var out []finding.Finding
	for _, name := range in.Rebooted {
		h, _ := in.Cluster.Inventory.Get(name)
		claim, report := in.Cluster.Node(h).Claim(), in.Observed.Reports[name]
		if report.Owner(claim) != observe.Ours || report.Successor(claim.UID, name) != "" {
			out = append(out, wrongMachine(name, cmp.Or(h.SSH.Address, h.Address.String()), report.Owner(claim), report.Successor(claim.UID, name)))
		}
	}
	return out, nil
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
		remedy.Do("check whether the address was reassigned or the machine was reinstalled"))
}
