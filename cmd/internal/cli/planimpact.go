package cli

import (
	"slices"

	"clusterctl/cmd/internal/view"
	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/withdrawal"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
)

func shownImpact(i *workflow.Impact) *view.Impact {
	if i == nil {
		return nil
	}
	return &view.Impact{
		NewCluster: i.NewCluster, Version: i.Version, PreviousVersions: i.PreviousVersions,
		Added: plannedHosts(i.Added), Removed: plannedHosts(i.Removed), Replaced: plannedHosts(i.Replaced),
		Drains: i.Drains, Evictions: converted(i.Evictions, shownEviction), Restarts: converted(i.Restarts, shownInterruption), Stops: converted(i.Stops, shownInterruption),
		APIDowntime: i.APIDowntime, Grants: converted(i.Grants, shownGrant), DeletedData: i.DeletedData, RequiredFlags: i.RequiredFlags, Incomplete: i.Incomplete,
		Withdrawals:     shownWithdrawals(i.Withdrawals),
		Outages:         converted(i.Outages, func(o check.Outage) view.Outage { return view.Outage(o) }),
		Budgets:         converted(i.Budgets, func(b check.SatisfiedBudget) view.SatisfiedBudget { return view.SatisfiedBudget(b) }),
		OtherEffects:    otherEffects(i.OfContent),
		Kinds:           kindNames(i.Kinds()),
		AddedRecipients: i.Recipients.Added, RemovedRecipients: i.Recipients.Removed, DecryptsState: i.Recipients.Decrypts,
	}
}

// otherEffects groups the effects that differ only in their hosts.
func otherEffects(effects []workflow.Effect) (out []view.OtherEffect) {
	places := map[workflow.Effect]int{}
	for _, e := range effects {
		group := workflow.Effect{Kind: e.Kind, What: e.What}
		if _, known := places[group]; !known {
			places[group], out = len(out), append(out, view.OtherEffect{Kind: string(e.Kind), What: e.What})
		}
		if shown := &out[places[group]]; e.Host != "" && !slices.Contains(shown.Hosts, e.Host) {
			shown.Hosts = append(shown.Hosts, e.Host)
		}
	}
	return out
}

func kindNames(kinds []workflow.ImpactKind) []string {
	return converted(kinds, func(k workflow.ImpactKind) string { return string(k) })
}

// recipientsPhase shows the change of the state that precedes all phases.
func recipientsPhase(r state.Recipients) view.PhasePlan {
	step := view.Step{Verb: view.Update, Kind: "file", Title: "secrets.age", Why: "spec.state.ageRecipients changed"}
	switch {
	case r.Decrypts:
		step.Verb, step.Why = view.Delete, "the keys will be stored without encryption"
	case r.WasPlain:
		step.Verb, step.Why = view.Create, "it replaces the unencrypted keys"
	case len(r.Stored) == 0:
		step.Verb, step.Why = view.Create, "missing"
	}
	return view.PhasePlan{Name: "state", Doc: "change who can decrypt the cluster's keys", Hosts: []view.HostPlan{{Steps: []view.Step{step}}}}
}

func plannedHosts(hosts []inventory.Host) []view.PlannedHost {
	out := make([]view.PlannedHost, len(hosts))
	for i, h := range hosts {
		out[i] = view.PlannedHost{Name: h.Name, Role: string(h.Role)}
		if h.Address.IsValid() {
			out[i].Address = h.Address.String()
		}
	}
	return out
}

// converted returns a slice that is never nil, so that JSON shows an empty list.
func converted[From, To any](all []From, convert func(From) To) []To {
	out := make([]To, len(all))
	for i, item := range all {
		out[i] = convert(item)
	}
	return out
}

func shownEviction(e workflow.Eviction) view.Eviction             { return view.Eviction(e) }
func shownDifference(c resource.Change) view.Difference           { return view.Difference(c) }
func shownGrant(g resource.Grant) view.Grant                      { return view.Grant(g) }
func shownInterruption(i workflow.Interruption) view.Interruption { return view.Interruption(i) }

func shownWithdrawals(all []withdrawal.Withdrawal) []view.Withdrawal {
	return converted(all, func(w withdrawal.Withdrawal) view.Withdrawal {
		return view.Withdrawal{What: w.What, Users: append([]string{}, w.Users...), Unseen: w.Unseen, Remedy: w.Remedy.String()}
	})
}
