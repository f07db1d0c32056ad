package cluster

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/phases/model/observe"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// StillUncleaned returns the removed SSH hosts that keep the cluster's components after this run, because they were
// unreachable. It is nil only if the cluster has never had one.
func (c *Model) StillUncleaned() []inventory.Host {
	out := slices.DeleteFunc(slices.Clone(c.Uncleaned), func(h inventory.Host) bool {
		now, _ := c.Known().Get(h.Name)
		return now.SSH.Address != ""
	})
	for _, l := range c.Departing() {
		reassigned := slices.ContainsFunc(c.Inventory.Hosts, func(h inventory.Host) bool { return takes(h, l.Host) })
		if l.Away && !reassigned && l.Host.SSH.Address != "" && !c.Spec.Spec.Provider.MakesHosts() {
			out = append(out, l.Host)
		}
	}
	slices.SortFunc(out, func(a, b inventory.Host) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// toClean returns the uncleaned hosts that the run was asked to remove again.
func (c *Model) toClean() []inventory.Host {
	return slices.DeleteFunc(slices.Clone(c.Uncleaned), func(h inventory.Host) bool { return !slices.Contains(c.Clean, h.Name) })
}

// UncleanedMembers returns the removed hosts that may start an etcd member when they return.
func (c *Model) UncleanedMembers() (out inventory.Inventory) {
	for _, h := range c.Uncleaned {
		if h.Role != inventory.Worker && !c.Inventory.ExternalEtcd {
			h.SSH = loginNow(h.SSH, c.Before, c.Inventory)
			out.Hosts = append(out.Hosts, h)
		}
	}
	return out
}

// WithRemoved returns the Known hosts, and the removed ones that may still have etcd data.
func (c *Model) WithRemoved() inventory.Inventory {
	out := c.Known()
	for _, h := range c.UncleanedMembers().Hosts {
		if _, known := out.Get(h.Name); !known {
			out.Hosts = append(out.Hosts, h)
		}
	}
	return out
}

// HasOtherEtcd reports whether a host of this cluster has the data of an etcd cluster that the state does not record.
func (c *Model) HasOtherEtcd(name string, seen observe.Evidence) bool {
	return seen.EtcdClusterID != "" && !c.RecordsEtcd(seen.EtcdClusterID) && seen.Identity.Host == name && seen.Identity.UID == c.Secrets.ClusterUID()
}

// markSuperseded finds the hosts that missed a restore. For a host that only leaves, another host must confirm the state.
func (c *Model) markSuperseded(snapshot Snapshot) {
	confirmed := slices.ContainsFunc(c.Inventory.Hosts, func(h inventory.Host) bool { return snapshot.Reports[h.Name].EtcdClusterID == c.Identity.EtcdClusterID })
	for name, r := range snapshot.Reports {
		if c.HasOtherEtcd(name, r.Evidence) {
			_, removed := c.UncleanedMembers().Get(name)
			_, stays := c.Inventory.Get(name)
			c.update(name, func(s *HostStatus) { s.OtherEtcd, s.Superseded = true, removed || !stays && confirmed })
		}
	}
}

// Superseded returns the names of the hosts with that status.
func (c *Model) Superseded() []string {
	return slices.DeleteFunc(c.Known().Names(), func(name string) bool { return !c.Hosts[name].Superseded })
}

// CleanSuperseded says how to end the second cluster that the named hosts form.
func (c *Model) CleanSuperseded(names []string) *remedy.Repair {
	r := remedy.Up(remedy.Do("stop the second cluster, save its data and clean up its hosts"), c.Spec.Path, names...)
	listed := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !slices.Contains(c.Inventory.Names(), name) })
	if r.Kind = remedy.EndSecondCluster; len(listed) > 0 {
		r.SpecEdit = remedy.Do("remove %s from the spec", strings.Join(listed, ", "))
	}
	if len(listed) > 0 && !slices.ContainsFunc(c.Inventory.Members(), func(h inventory.Host) bool { return !slices.Contains(listed, h.Name) }) {
		current := slices.DeleteFunc(inventory.Inventory{Hosts: c.Before.Members()}.Names(), func(name string) bool { return slices.Contains(names, name) })
		r.SpecEdit = remedy.Do("%s, and list the cluster's current members: %s", r.SpecEdit, strings.Join(current, ", "))
	}
	return r
}

// MissedRestore returns the repair of a state whose etcd cluster runs beside a later one, or nil.
func (c *Model) MissedRestore() *remedy.Repair {
	if !c.Etcd.Members.Superseded() {
		return nil
	}
	r := remedy.Run(remedy.RecoverState, remedy.Do("use the state from after the restore").Then("if there is no copy, update this one from the hosts"), remedy.Clusterctl("state recover", c.Spec.Path))
	// A silent host may belong to either cluster, so only those that responded for the earlier one are named.
	if listed := slices.DeleteFunc(c.Inventory.Names(), func(name string) bool { m, _ := c.Etcd.Members.Find(name, ""); return m.Endpoint == "" }); len(listed) > 0 {
		r.SpecEdit = remedy.Do("remove %s from the spec", strings.Join(listed, ", "))
	}
	return r
}

// HasNamesake reports whether a host belongs to a cluster with this name and other keys, as when the state is missing.
func (c *Model) HasNamesake(seen Snapshot) bool {
	for _, r := range seen.Reports {
		if r.Identity.Cluster == c.Spec.Metadata.Name && r.Identity.UID != c.Secrets.ClusterUID() {
			return true
		}
	}
	return false
}
