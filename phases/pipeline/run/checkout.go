package run

import (
	"fmt"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// recentRuns limits the search for the last applied commit.
const recentRuns = 200

// guardOlderCheckout notes that a plan may revert a newer commit. It stops an unattended up that would delete anything.
func (r *Run) guardOlderCheckout() {
	if r.Intent.operation() != check.Up || r.fresh || !r.HasPlan() {
		return
	}
	applied := r.lackedRun()
	if applied == nil {
		return
	}
	lacks := fmt.Sprintf("this checkout lacks commit %.12s, which run %s applied", applied.Origin.Commit, applied.ID)
	r.Note(remedy.Problemf("%s, so the plan may revert its changes", lacks).With(remedy.Do("update the checkout first")))
	if deleted := r.deletions(); len(deleted) > 0 && r.Unattended && r.Intent.Deferral == nil {
		r.Findings = append(r.Findings, finding.Finding{Check: finding.StaleState, Severity: finding.SeverityError,
			Message: fmt.Sprintf("%s, so --yes does not confirm these deletions: %s", lacks, prose.Few(deleted)),
			Remedy:  remedy.Do("update the checkout").Then("to undo a commit, use \"git revert\", or confirm this plan without --yes")})
	}
}

// lackedRun returns the run that last applied a commit, if the spec's Git checkout lacks that commit.
func (r *Run) lackedRun() *state.Record {
	if r.LacksCommit == nil || r.Origin().Commit == "" {
		return nil
	}
	runs, err := r.State.History(recentRuns)
	if err != nil {
		r.Log.Warn("read history", "error", err)
	}
	if last := pending.LastApplied(runs); last != nil && r.LacksCommit(last.Origin) {
		return last
	}
	return nil
}

// deletions names the hosts, cloud resources and API objects that the plan deletes.
func (r *Run) deletions() (out []string) {
	for _, c := range r.Machines {
		if c.Verb == provision.Delete {
			out = append(out, c.Kind+" "+c.Name)
		}
	}
	for _, l := range r.Model().Departing() {
		if host := "host " + l.Host.Name; !slices.Contains(out, host) {
			out = append(out, host)
		}
	}
	for s := range engine.Each(r.Planned) {
		if object, ok := s.Want.(resource.NoObject); ok {
			out = append(out, object.Title())
		}
	}
	return out
}
