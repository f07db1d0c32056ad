package check

import (
	"context"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// essential lists the host checks without which no run can work on a host.
var essential = []string{finding.Reachable, finding.Privilege, "forwarding", "identity", "foreign", "address", "clock", "read-only"}

// RelaxForRecovery turns host errors into warnings, in place, if they are unrelated to a rotation or a restore: the host is a
// running worker, the run installs nothing on it, and the check is not essential.
func RelaxForRecovery(op Operation, in Input, hostFindings []finding.Finding) {
	if op == RollBack { // It installs nothing on any host.
		finding.Ignore(hostFindings, slices.DeleteFunc(preflightNames(), func(name string) bool { return slices.Contains(essential, name) }))
	}
	if op&(Rotate|Restore|AfterRestore) == 0 {
		return
	}
	installs := map[string]bool{}
	for s := range engine.Each(in.Planned) {
		if s.Key.Kind == resource.KindArtifact {
			installs[s.Key.Host] = true
		}
	}
	for i, f := range hostFindings {
		h, _ := in.Cluster.Inventory.Get(f.Host)
		if h.Role == inventory.Worker && in.Cluster.IsNode(h.Name) && !installs[h.Name] && !slices.Contains(essential, f.Check) {
			hostFindings[i].Severity = finding.SeverityWarning
		}
	}
}

func preflightNames() (names []string) {
	for _, c := range spec.PreflightChecks() {
		names = append(names, c.Name)
	}
	return names
}

// invalidSettings reports the spec errors that doctor tolerates.
func invalidSettings(_ context.Context, in Input) []finding.Finding {
	if in.SpecError == nil {
		return nil
	}
	return []finding.Finding{finding.Refusal(in.Cluster.Spec.Path, in.SpecError.Error(), nil)}
}

// defaultRBAC names the cause of the permission errors that follow the deletion of a default role or binding.
func defaultRBAC(_ context.Context, in Input) []finding.Finding {
	if in.Observed.MissingRBAC == "" {
		return nil
	}
	f := finding.Finding{Check: "api", Severity: finding.SeverityError, Message: "the default " + in.Observed.MissingRBAC + " is missing"}
	return []finding.Finding{f.With(remedy.Up(remedy.Do("restart an API server, which recreates the default roles and bindings"), in.Cluster.Spec.Path))}
}
