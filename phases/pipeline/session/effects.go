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
	What string     `json:"what"`
}

func (e Effect) String() string { return strings.TrimPrefix(e.Host+": "+e.What, ": ") }

// Effects returns the items of an impact, which may be nil. An item keeps its text when a run is resumed.
func (i *Impact) Effects() (out []Effect) {
	if i == nil {
		return nil
	}
	add := func(kind ImpactKind, what string, hosts ...string) {
		for _, host := range hosts {
			out = append(out, Effect{kind, host, what})
		}
	}
	const cluster = ""
	if len(i.PreviousVersions) > 0 {
		add(Upgrades, "change to Kubernetes "+i.Version, cluster)
	}
	for _, h := range i.Added {
		add(Machines, "add the host", h.Name)
	}
	for _, h := range i.Replaced {
		add(Machines, "replace the host", h.Name)
	}
	for _, h := range i.Removed {
		add(Deletions, "remove the host", h.Name)
	}
	add(Drains, "drain the node", i.Drains...)
	for _, e := range i.Evictions {
		add(Drains, "evict pods of "+e.Kind+" "+e.Namespace+"/"+e.Name, cluster)
	}
	for _, in := range slices.Concat(i.Restarts, i.Stops) {
		add(Restarts, "interrupt "+in.Component, in.Hosts...)
	}
	if len(i.APIDowntime) > 0 {
		add(Downtime, "interrupt the Kubernetes API", cluster)
	}
	for _, o := range i.Outages {
		host := cluster // Pods can move between a review and its run.
		if slices.ContainsFunc(i.Replaced, func(h inventory.Host) bool { return h.Name == o.Node }) {
			host = o.Node
		}
		add(Downtime, "take down "+o.Kind+" "+o.Namespace+"/"+o.Name, host)
	}
	for _, g := range i.Grants {
		for _, subject := range g.Subjects {
			add(Access, strings.TrimSuffix("grant "+g.Role+" to "+subject+" in namespace "+g.Namespace, " in namespace "), cluster)
		}
	}
	if !i.NewCluster {
		for _, name := range i.Recipients.Added {
			add(Access, "encrypt the keys for "+name, cluster)
		}
	}
	if i.Recipients.Decrypts {
		add(Access, "store the keys without encryption", cluster)
	}
	for _, name := range i.Recipients.Removed {
		add(Withdrawals, "stop encrypting the keys for "+name, cluster)
	}
	for _, w := range i.Withdrawals {
		if w.Unseen != "" {
			add(Withdrawals, "take away "+w.What, cluster)
		}
		for _, user := range w.Users {
			add(Withdrawals, "take away "+w.What+" from "+user, cluster)
		}
	}
	for _, data := range i.DeletedData {
		add(Deletions, "delete "+data, cluster)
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
	known, machines := map[Effect]bool{}, map[string]bool{}
	for _, e := range approved {
		if known[e] = true; e.Kind == Machines && e.Host != "" {
			machines[e.Host] = true
		}
	}
	for _, e := range effects {
		if !known[e] && !machines[e.Host] {
			known[e], out = true, append(out, e.String())
		}
	}
	return out
}
