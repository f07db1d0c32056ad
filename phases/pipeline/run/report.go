package run

import (
	"slices"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
)

// ReportPlan tells the command's report which hosts have work left: those with steps, and those that the run leaves out.
func (r *Run) ReportPlan() {
	steps := r.leftOutHosts()
	for s := range engine.Each(r.Planned) {
		if s.Key.Host != "" {
			steps[s.Key.Host]++
		}
	}
	r.Report.Expect(steps)
	r.Report.Found(r.Refusals...)
}

// leftOutHosts returns one step for each host that the run skips, or that keeps an older version.
func (r *Run) leftOutHosts() map[string]int {
	c, out := r.Model(), map[string]int{}
	older := c.AwaitingUpgrade(c.Inventory.Nodes())
	for _, h := range c.Awake(c.Inventory.Hosts) {
		if r.LeftOut(h.Name) && (c.Hosts[h.Name].Scope != cluster.Untouched || slices.Contains(older, h.Name)) {
			out[h.Name] = 1
		}
	}
	return out
}

// Purpose returns what the history records of the run's intent.
func (r *Run) Purpose() state.Purpose {
	impact := r.impact()
	out := state.Purpose{Plan: r.Intent.Reviewed.ID(), Certificates: len(r.Prepared.Issued)}
	if len(impact.PreviousVersions) > 0 {
		out.From, out.To = impact.PreviousVersions, impact.Version
	}
	if r.Intent.Purpose != nil {
		r.Intent.Purpose(r, &out)
	}
	return out
}
