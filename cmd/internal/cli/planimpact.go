package cli

import (
	"slices"

	"clusterctl/cmd/internal/view"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
)

func shownImpact(i *workflow.Impact) *view.Impact {
	if i == nil {
		return nil
	}
	var deleted []string
	for _, data := range i.DeletedData {
		deleted = append(deleted, data.What)
	}
	return &view.Impact{
		NewCluster: i.NewCluster, Version: i.Version, PreviousVersions: i.PreviousVersions,
		Added: plannedHosts(i.Added), Removed: plannedHosts(i.Removed), Replaced: plannedHosts(i.Replaced),
		Drains: i.Drains, Evictions: i.Evictions, Restarts: i.Restarts, Stops: i.Stops, Outages: i.Outages, Stranded: i.Stranded, Budgets: i.Budgets,
		APIDowntime: i.APIDowntime, Grants: i.Grants, DeletedData: deleted, RequiredFlags: i.RequiredFlags, Incomplete: i.Incomplete,
		Withdrawals: slices.Clone(i.Withdrawals), OtherEffects: otherEffects(i.OfContent), Kinds: i.Kinds(),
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
