package check

import (
	"fmt"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
)

// unconfirmedChanges reports the changes that hosts have rolled back by themselves, or are about to.
func unconfirmedChanges(in Input) []finding.Finding {
	var out []finding.Finding
	for _, h := range in.Cluster.Inventory.Hosts {
		trial := in.Observed.Reports[h.Name].Trial
		f := finding.Finding{Host: h.Name, Check: "host-settings", Severity: finding.SeverityWarning}
		switch trial.State {
		case "":
			continue
		case resource.TrialRolledBack:
			f.Message = fmt.Sprintf("the host rolled back a change at %s, because no run confirmed it (%s)", trial.Since, trial.Change)
		case resource.TrialStuck:
			f.Message = fmt.Sprintf("the host could not completely roll back an unconfirmed change at %s (%s)", trial.Since, trial.Change)
			f.Remedy = engine.RollbackLog(in.Cluster.Spec.Path, h.Name)
		default:
			f.Message = fmt.Sprintf("a change is on trial, and is rolled back unless the run that made it confirms it (%s)", trial.Change)
		}
		out = append(out, f)
	}
	return out
}
