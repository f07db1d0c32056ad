package run

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// recentRuns limits the search for the last applied commit.
const recentRuns = 200

// guardOlderCheckout notes that a plan may revert a newer change. It stops an unattended up that would delete anything,
// unless a person has approved a saved plan that names that change.
func (r *Run) guardOlderCheckout() {
	r.reverts = nil
	if r.Intent.operation() != check.Up || r.fresh || !r.HasPlan() {
		return
	}
	applied := r.lackedRun()
	if applied == nil {
		return
	}
	what := fmt.Sprintf("commit %.12s", applied.Origin.Commit)
	if applied.Origin.Modified {
		what = "the uncommitted changes to " + what
	}
	r.reverts = &session.Reverted{Change: what, Author: cmp.Or(applied.Origin.Actor, applied.Origin.User), Run: applied.ID}
	lacks := "this checkout lacks " + r.reverts.String()
	saved := r.Intent.Reviewed
	approved := r.Intent.Approved && saved != nil && saved.Reverts != nil && saved.Reverts.Run == applied.ID
	r.Note(remedy.Problemf("%s, so the plan may revert its changes", lacks).With(remedy.Do("update the checkout first")))
	if deleted := r.deletions(); len(deleted) > 0 && r.Unattended && !approved && r.Intent.Deferral == nil {
		r.Findings = append(r.Findings, finding.Finding{Check: finding.StaleState, Severity: finding.SeverityError,
			Message: fmt.Sprintf("%s, so --yes does not confirm these deletions: %s", lacks, prose.Few(deleted)),
			Remedy: remedy.Do("update the checkout").Then("to undo a commit, use \"git revert\", or confirm this plan without --yes").
				Then("to apply a saved plan that names this run and that a person has reviewed, add --approved")})
	}
}

// lackedRun returns the run that last applied a commit, if the spec's Git checkout has never had its content.
func (r *Run) lackedRun() *state.Record {
	if r.Checkout == nil || r.Origin().Commit == "" {
		return nil
	}
	runs, err := r.State.History(recentRuns)
	if err != nil {
		r.Log.Warn("read history", "error", err)
	}
	if last := pending.LastApplied(runs); last != nil && r.Checkout.Lacks(*last, r.contentDigest) {
		return last
	}
	return nil
}

func (r *Run) contentDigest(value string) string {
	return keyedDigest(r.Model().Secrets, []string{"checkout", value})
}

// checkoutContent returns what the history records of the files that the run applies.
func (r *Run) checkoutContent() state.Content {
	if r.Checkout == nil || !r.Intent.Primary || r.Origin().Commit == "" {
		return state.Content{}
	}
	return r.Checkout.Content(r.contentDigest)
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
