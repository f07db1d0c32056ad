package session

import (
	"slices"
	"strings"

	"clusterctl/provision/inventory"
)

// ImpactKind is a class of effects that an operator can allow. Its values are stable across releases.
type ImpactKind string

// Values of ImpactKind.
const (
	Restarts    ImpactKind = "restarts"
	Drains      ImpactKind = "drains"
	Downtime    ImpactKind = "downtime"
	Access      ImpactKind = "access"
	Withdrawals ImpactKind = "withdrawals"
	Deletions   ImpactKind = "deletions"
	Upgrades    ImpactKind = "upgrades"
	Machines    ImpactKind = "machines"
	// Custom is a change that has no other kind, and is not known to be harmless.
	Custom ImpactKind = "custom"
)

// ImpactKinds returns all kinds.
func ImpactKinds() []ImpactKind {
	return []ImpactKind{Restarts, Drains, Downtime, Access, Withdrawals, Deletions, Upgrades, Machines, Custom}
}

// Effect is one item of an impact. Prompts, saved plans and --allow all compare impacts by their effects.
type Effect struct {
	Kind ImpactKind `json:"kind"`
	Host string     `json:"host,omitempty"`
	// Code identifies the effect across runs and releases: a keyword, followed by the names that it applies to.
	Code string `json:"code,omitempty"`
	What string `json:"what"` // for display only
}

func (e Effect) String() string { return strings.TrimPrefix(e.Host+": "+e.What, ": ") }

// Effects returns the items of an impact, which may be nil. An item keeps its code when a run is resumed.
func (i *Impact) Effects() (out []Effect) {
	if i == nil {
		return nil
	}
	add := func(kind ImpactKind, code, what string, hosts ...string) {
		for _, host := range hosts {
			out = append(out, Effect{kind, host, code, what})
		}
	}
	const cluster = ""
	if len(i.PreviousVersions) > 0 {
		add(Upgrades, "upgrade "+i.Version, "change to Kubernetes "+i.Version, cluster)
	}
	for _, h := range i.Added {
		add(Machines, "add-host", "add the host", h.Name)
	}
	for _, h := range i.Replaced {
		add(Machines, "replace-host", "replace the host", h.Name)
	}
	for _, h := range i.Removed {
		add(Deletions, "remove-host", "remove the host", h.Name)
	}
	add(Drains, "drain", "drain the node", i.Drains...)
	for _, e := range i.Evictions {
		workload := e.Kind + " " + e.Namespace + "/" + e.Name
		add(Drains, "evict "+workload, "evict pods of "+workload, cluster)
	}
	for _, in := range slices.Concat(i.Restarts, i.Stops) {
		add(Restarts, "restart "+in.Component, "interrupt "+in.Component, in.Hosts...)
	}
	if len(i.APIDowntime) > 0 {
		add(Downtime, "api-downtime", "interrupt the Kubernetes API", cluster)
	}
	for _, o := range i.Outages {
		host := cluster // Pods can move between a review and its run.
		if slices.ContainsFunc(i.Replaced, func(h inventory.Host) bool { return h.Name == o.Node }) {
			host = o.Node
		}
		workload := o.Kind + " " + o.Namespace + "/" + o.Name
		add(Downtime, "outage "+workload, "take down "+workload, host)
	}
	for _, o := range i.Stranded {
		workload := o.Kind + " " + o.Namespace + "/" + o.Name
		add(Withdrawals, "strand "+workload, "stop a pod of "+workload+" that cannot start again", cluster)
	}
	for _, g := range i.Grants {
		for _, subject := range g.Subjects {
			what := strings.TrimSuffix("grant "+g.Role+" to "+subject+" in namespace "+g.Namespace, " in namespace ")
			add(Access, "grant "+g.Namespace+"/"+g.Role+" "+subject, what, cluster)
		}
	}
	if !i.NewCluster {
		for _, name := range i.Recipients.Added {
			add(Access, "add-recipient "+name, "encrypt the keys for "+name, cluster)
		}
	}
	if i.Recipients.Decrypts {
		add(Access, "decrypt-state", "store the keys without encryption", cluster)
	}
	for _, name := range i.Recipients.Removed {
		add(Withdrawals, "remove-recipient "+name, "stop encrypting the keys for "+name, cluster)
	}
	for _, w := range i.Withdrawals {
		if w.Unseen != "" {
			add(Withdrawals, "withdraw "+w.Code, "take away "+w.What, cluster)
		}
		for _, user := range w.Users {
			add(Withdrawals, "withdraw "+w.Code+" "+user, "take away "+w.What+" from "+user, cluster)
		}
	}
	for _, data := range i.DeletedData {
		add(Deletions, "delete-data "+data.Code, "delete "+data.What, cluster)
	}
	return slices.Concat(out, i.OfSteps, i.OfContent)
}

// Kinds returns the kinds of an impact's effects, in the order of ImpactKinds.
func (i *Impact) Kinds() []ImpactKind {
	found := map[ImpactKind]bool{}
	for _, e := range i.Effects() {
		found[e.Kind] = true
	}
	return slices.DeleteFunc(ImpactKinds(), func(k ImpactKind) bool { return !found[k] })
}

// Beyond describes the effects that an approval lacks. An approved change of a machine covers every effect on its host.
func Beyond(effects, approved []Effect) (out []string) {
	type key struct{ host, code string }
	known, machines := map[key]bool{}, map[string]bool{}
	for _, e := range approved {
		known[key{e.Host, e.Code}] = true
		if e.Kind == Machines && e.Host != "" {
			machines[e.Host] = true
		}
	}
	for _, e := range effects {
		if k := (key{e.Host, e.Code}); !known[k] && !machines[e.Host] {
			known[k], out = true, append(out, e.String())
		}
	}
	return out
}
