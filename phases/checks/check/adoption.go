package check

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

func adopting(in Input) bool {
	return in.Cluster.Adoption != nil && in.Cluster.Adoption.Stage != state.Finalizing
}

// openAdoption refuses the spec changes that would prevent a rollback.
func openAdoption(_ context.Context, in Input) []finding.Finding {
	c := in.Cluster
	record, step := *c.Adoption, c.AdoptionStep
	if in.Operation == None {
		return nil
	}
	var out []finding.Finding
	if step != cluster.Finalize && step != cluster.RollBack && !sameHosts(c) {
		out = append(out, finding.Refusal(c.Spec.Path, "hosts cannot be added, removed, replaced or readdressed while the adoption is open", pending.CloseAdoption(record, c.Spec.Path)))
	}
	now := cluster.AdoptionSettings(c.Spec)
	fields := slices.AppendSeq(slices.Collect(maps.Keys(now)), maps.Keys(record.Settings))
	for _, field := range slices.Compact(slices.Sorted(slices.Values(fields))) {
		if was := record.Settings[field]; now[field] != was {
			out = append(out, finding.Refusal(c.Spec.Path, fmt.Sprintf("spec.%s cannot change from %s to %s while the adoption is open", field, cmp.Or(was, "unset"), cmp.Or(now[field], "unset")),
				remedy.Join(remedy.Do("revert the change until the adoption is closed"), pending.CloseAdoption(record, c.Spec.Path))))
		}
	}
	return out
}

// sameHosts reports whether the spec has the hosts of the last run, or there was none.
func sameHosts(c *cluster.Model) bool {
	for _, h := range c.Before.Hosts {
		if now, ok := c.Inventory.Get(h.Name); !ok || now.Role != h.Role || now.AddressList() != h.AddressList() {
			return false
		}
	}
	return len(c.Before.Hosts) == 0 || len(c.Before.Hosts) == len(c.Inventory.Hosts)
}
