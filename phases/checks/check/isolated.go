package check

import (
	"context"
	"slices"

	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// AwaitedIsolated returns the isolated hosts whose health checks a run with changes would wait for. It returns none for a
// run that changes the operating system's settings, because that may be the repair.
func AwaitedIsolated(in Input) []inventory.Host {
	c, restarted := in.Cluster, map[string]bool{}
	for s := range engine.Each(in.Planned) {
		if plan.ChangesSettings([]plan.Step{s}) || s.Key.Kind == resource.KindReload && s.Key.Name != linux.TunnelFilterName {
			return nil
		}
		restarted[s.Key.Host] = restarted[s.Key.Host] || s.Interrupts() || in.Operation == Rotate
	}
	verifies := in.Changes && slices.ContainsFunc(in.Planned, func(p engine.Planned) bool { return p.Phase.Name == "verify" }) || c.Restore != nil
	isolated := c.Where(c.Inventory.Hosts, func(s cluster.HostStatus) bool { return s.Condition == cluster.Isolated && s.InScope() })
	return slices.DeleteFunc(isolated, func(h inventory.Host) bool {
		if h.Name == c.Replace.Host {
			return c.Replace.CanDeleteMachine
		}
		return !verifies && !restarted[h.Name]
	})
}

// isolatedHosts stops a run before its first change if a host cannot pass its health checks.
func isolatedHosts(_ context.Context, in Input) (out []finding.Finding) {
	for _, h := range AwaitedIsolated(in) {
		out = append(out, finding.Finding{Check: "isolated", Host: h.Name, Severity: finding.SeverityError,
			Message: in.Cluster.Hosts[h.Name].Evidence.Error() + ", so a run with changes would fail halfway",
			Remedy:  remedy.Do("repair the host's network, or remove the host from the spec")})
	}
	return out
}
