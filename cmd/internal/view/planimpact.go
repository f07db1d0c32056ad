package view

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/withdrawal"
	"clusterctl/phases/pipeline/session"
)

// Impact is what a run means for the operators and users of a cluster.
type Impact struct {
	NewCluster       bool                    `json:"newCluster"`
	Version          string                  `json:"kubernetesVersion"` // after the run
	PreviousVersions []string                `json:"previousVersions"`  // empty if the version does not change
	Added            []PlannedHost           `json:"addedHosts"`
	Removed          []PlannedHost           `json:"removedHosts"`
	Replaced         []PlannedHost           `json:"replacedHosts"`
	Drains           []string                `json:"drains"`
	Evictions        []session.Eviction      `json:"evictions"`
	Restarts         []session.Interruption  `json:"restarts"`
	Stops            []session.Interruption  `json:"stops"`
	APIDowntime      []string                `json:"apiDowntime"` // the reasons; empty if the API stays available
	Outages          []check.Outage          `json:"workloadDowntime"`
	Grants           []resource.Grant        `json:"grants"`
	Withdrawals      []withdrawal.Withdrawal `json:"withdrawals"`
	DeletedData      []string                `json:"deletedData"`
	OtherEffects     []OtherEffect           `json:"otherEffects"`
	RequiredFlags    []string                `json:"requiredFlags"`
	Kinds            []session.ImpactKind    `json:"kinds"`      // the values that --allow needs
	Incomplete       bool                    `json:"incomplete"` // some resources could not be inspected

	// The public keys for which the cluster's keys are now encrypted, or no longer.
	AddedRecipients   []string `json:"addedRecipients"`
	RemovedRecipients []string `json:"removedRecipients"`
	DecryptsState     bool     `json:"decryptsState"` // the keys will be stored without encryption

	Budgets  []check.SatisfiedBudget `json:"satisfiedBudgets"`
	Stranded []check.Outage          `json:"strandedWorkloads"` // that cannot start again
}

// PlannedHost is a host that a run adds, removes or replaces.
type PlannedHost struct {
	Name    string `json:"name"`
	Role    string `json:"role"`
	Address string `json:"address,omitempty"` // empty if it is not known yet
}

// OtherEffect is a change of a file or an object that is not known to be harmless.
type OtherEffect struct {
	Kind  string   `json:"kind"`
	What  string   `json:"what"`
	Hosts []string `json:"hosts,omitempty"`
}

func otherEffectItems(effects []OtherEffect, names func([]string) string) (out []string) {
	for _, e := range effects {
		text := e.Kind + ": " + e.What
		if len(e.Hosts) > 0 {
			text += " on " + names(e.Hosts)
		}
		out = append(out, text)
	}
	return out
}

func outageItems(all []check.Outage) (items []string) {
	for _, o := range all {
		items = append(items, fmt.Sprintf("%s %s/%s on %s (%s)", o.Kind, o.Namespace, o.Name, o.Node, o.Reason))
	}
	return items
}

// withdrawalItems starts with the items that have known users, because a long list is truncated.
func withdrawalItems(all []withdrawal.Withdrawal, much detail) []string {
	var used, others []string
	for _, w := range all {
		users := w.Users
		if most := 5; much != whole && len(users) > most {
			users = append(users[:most-1:most-1], fmt.Sprintf("and %d more", len(users)-most+1))
		}
		parts := []string{w.What}
		if len(users) > 0 {
			parts[0] += ", used by " + strings.Join(users, ", ")
		}
		if w.Unseen != "" {
			parts = append(parts, "clusterctl cannot see "+w.Unseen)
		}
		text := strings.TrimSuffix(strings.Join(append(parts, w.Remedy.String()), "; "), "; ")
		if len(users) > 0 {
			used = append(used, text)
		} else {
			others = append(others, text)
		}
	}
	return append(used, others...)
}

// grantItems starts with the cluster-wide grants, because a long list is truncated.
func grantItems(grants []resource.Grant) []string {
	var wide, namespaced []string
	for _, g := range grants {
		if to := " to " + strings.Join(g.Subjects, ", "); g.Namespace == "" {
			wide = append(wide, g.Role+" in the whole cluster"+to)
		} else {
			namespaced = append(namespaced, g.Role+" in namespace "+g.Namespace+to)
		}
	}
	return append(wide, namespaced...)
}

// impactRow is one topic of the impact, with a line for each item.
type impactRow struct {
	label string
	items []string
}

// mostImpactItems is how many items of a topic are listed, unless the plan is shown whole.
const mostImpactItems = 8

// keyAccessLabel is the topic that is never truncated, because no step repeats its items.
const keyAccessLabel = "Key access"

// rows returns the topics that apply. An incomplete plan does not claim that there is no restart or downtime.
func (i Impact) rows(much detail) []impactRow {
	var version, drains, evictions, budgets, flags []string
	switch {
	case i.NewCluster:
		version = []string{i.Version + " (new cluster)"}
	case len(i.PreviousVersions) > 0:
		version = []string{strings.Join(i.PreviousVersions, ", ") + " -> " + i.Version}
	}
	names := hostNames
	if much == whole {
		names = func(hosts []string) string { return strings.Join(hosts, ", ") }
	}
	if len(i.Drains) > 0 {
		drains = []string{names(i.Drains)}
	}
	for _, e := range i.Evictions {
		evictions = append(evictions, fmt.Sprintf("%s %s/%s on %s", e.Kind, e.Namespace, e.Name, names(e.Nodes)))
	}
	for _, b := range i.Budgets {
		budgets = append(budgets, fmt.Sprintf("for PodDisruptionBudget %s/%s on %s", b.Namespace, b.Name, b.Node))
	}
	if len(i.RequiredFlags) > 0 {
		flags = []string{strings.Join(i.RequiredFlags, " ")}
	}
	restarts, downtime := interruptions(i.Restarts, names), i.APIDowntime
	if certain := !i.NewCluster && !i.Incomplete; certain {
		restarts, downtime = orWord(restarts, "none"), orWord(downtime, "none expected")
	}
	rows := slices.DeleteFunc([]impactRow{
		{"Kubernetes", version},
		{"Hosts added", hostItems(i.Added)},
		{"Hosts removed", hostItems(i.Removed)},
		{"Hosts replaced", hostItems(i.Replaced)},
		{"Drains", drains},
		{"Evictions", evictions},
		{"Extra replicas", budgets},
		{"Restarts", restarts},
		{"Stops", interruptions(i.Stops, names)},
		{"API downtime", downtime},
		{"Workloads down", outageItems(i.Outages)},
		{"Cannot restart", outageItems(i.Stranded)},
		{"Access granted", grantItems(i.Grants)},
		{"Taken away", withdrawalItems(i.Withdrawals, much)},
		{keyAccessLabel, i.keyAccess()},
		{"Data deleted", i.DeletedData},
		{"Other effects", otherEffectItems(i.OtherEffects, names)},
		{"Required flags", flags},
	}, func(r impactRow) bool { return len(r.items) == 0 })
	for n, r := range rows {
		if more := len(r.items) - mostImpactItems + 1; much != whole && more > 1 && r.label != keyAccessLabel {
			rows[n].items = append(slices.Clone(r.items[:mostImpactItems-1]), fmt.Sprintf("and %d more", more))
		}
	}
	if i.Incomplete && len(rows) > 0 {
		rows = append(rows, impactRow{"Incomplete", []string{"some resources could not be inspected, so the impact may be larger"}})
	}
	return rows
}

// keyAccess lists who gains or loses the ability to decrypt the cluster's keys.
func (i Impact) keyAccess() (out []string) {
	if i.DecryptsState {
		out = append(out, "granted to everyone who can read the state, because it is no longer encrypted")
	}
	for _, r := range i.AddedRecipients {
		out = append(out, "granted to "+r)
	}
	for _, r := range i.RemovedRecipients {
		out = append(out, "removed from "+r)
	}
	return out
}

func orWord(items []string, word string) []string {
	if len(items) == 0 {
		return []string{word}
	}
	return items
}

func hostItems(hosts []PlannedHost) []string {
	var out []string
	for _, h := range hosts {
		out = append(out, fmt.Sprintf("%s (%s)", h.Name, strings.TrimSuffix(h.Role+", "+h.Address, ", ")))
	}
	return out
}

// interruptions has one item for the components that are interrupted on the same hosts.
func interruptions(all []session.Interruption, names func([]string) string) []string {
	var out []string
	for _, group := range fold(all, func(a, b session.Interruption) bool {
		return slices.Equal(slices.Sorted(slices.Values(a.Hosts)), slices.Sorted(slices.Values(b.Hosts)))
	}) {
		var components []string
		for _, in := range group {
			components = append(components, in.Component)
		}
		out = append(out, strings.Join(components, ", ")+" on "+names(group[0].Hosts))
	}
	return out
}

// changesLater reports whether a plan without steps is the first of several runs.
func (p Plan) changesLater() bool {
	return p.Impact != nil && len(p.Impact.Restarts)+len(p.Impact.Withdrawals) > 0
}

// impactRows returns no rows for a command without changes.
func (p Plan) impactRows(much detail) []impactRow {
	if p.Impact == nil || p.Summary().Total == 0 && !p.changesLater() {
		return nil
	}
	rows := p.Impact.rows(much)
	if i := slices.IndexFunc(rows, func(r impactRow) bool { return r.label == "Restarts" }); i >= 0 && len(p.Impact.Restarts) == 0 && p.Summary().Verbs[Restart] > 0 {
		rows[i].items = []string{"only systemd timers"}
	}
	return rows
}

func (o Output) impactText(p Plan, much detail) string {
	rows := p.impactRows(much)
	if len(rows) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString(palette(o.Color).bold("Impact") + "\n")
	for _, r := range rows {
		label := r.label + ":"
		for _, item := range r.items {
			b.WriteString(o.paragraph(fmt.Sprintf("  %-16s", label), oneLine(item)))
			label = ""
		}
	}
	return b.String() + "\n"
}

func impactMarkdown(p Plan) string {
	var b strings.Builder
	for _, r := range p.impactRows(grouped) {
		fmt.Fprintf(&b, "- **%s:** %s\n", r.label, markdownText(strings.Join(r.items, "; ")))
	}
	if b.Len() == 0 {
		return ""
	}
	return b.String() + "\n"
}
