package cluster

import (
	"slices"

	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// EtcdCondition is the state of the etcd cluster. Only Resolve decides it.
type EtcdCondition string

// Values of EtcdCondition. EtcdConditions describes them.
const (
	EtcdExternal    EtcdCondition = "External"
	EtcdNew         EtcdCondition = "New"
	EtcdQuorum      EtcdCondition = "Quorum"
	EtcdUnconfirmed EtcdCondition = "Unconfirmed"
	EtcdUnknown     EtcdCondition = "Unknown"
	EtcdExpired     EtcdCondition = "Expired"
	EtcdStopped     EtcdCondition = "Stopped"
	EtcdFailing     EtcdCondition = "Failing"
	EtcdUndecided   EtcdCondition = "Undecided"
	EtcdLost        EtcdCondition = "Lost"
)

// EtcdConditions lists the conditions of etcd.
func EtcdConditions() []Described[EtcdCondition] {
	return []Described[EtcdCondition]{
		{EtcdExternal, "clusterctl does not manage etcd."},
		{EtcdNew, "etcd has never run."},
		{EtcdQuorum, "A majority of the voting members responds."},
		{EtcdUnconfirmed, "Fewer members respond to clusterctl, but etcd is not known to be down."},
		{EtcdUnknown, "etcd seems to be down, but most of its hosts cannot be inspected."},
		{EtcdExpired, "etcd has no quorum, because its certificates have expired. `certs recover` renews them."},
		{EtcdStopped, "etcd has no quorum, but a majority has its data. `up` starts the stopped members and machines."},
		{EtcdFailing, "etcd has no quorum. A majority has its data, but members crash or cannot reach each other. A restore is the last resort."},
		{EtcdUndecided, "etcd has no quorum. Whether a majority has its data depends on hosts that cannot be inspected."},
		{EtcdLost, "etcd has no quorum, and too many members are down or have no data. Unless they return, the cluster needs a restore."},
	}
}

// NoQuorum reports whether etcd is known to have no quorum.
func (c EtcdCondition) NoQuorum() bool {
	return slices.Contains([]EtcdCondition{EtcdExpired, EtcdStopped, EtcdFailing, EtcdUndecided, EtcdLost}, c)
}

// Unavailable reports whether neither a member nor an API server has served a request.
func (c EtcdCondition) Unavailable() bool { return c == EtcdUnknown || c.NoQuorum() }

// census counts the voting members by what starting them would achieve.
type census struct {
	voters  int
	intact  int // have their data
	stopped int // of the intact ones, were stopped
	crashed int // of the intact ones, fail when they start
	unknown int // cannot be inspected, and are not known to be down
}

func (n census) majority(members int) bool { return 2*members > n.voters }

// count takes the census of the members that the spec lists.
func (c *Model) count() (n census) {
	members := c.Inventory.Members()
	if n.voters = len(c.Etcd.Members.Voters()); c.Etcd.Members == nil {
		n.voters = max(len(members), len(c.Before.Members()))
	}
	for _, h := range members {
		entry, _ := c.Etcd.Members.Find(h.Name, PeerURL(h))
		switch s := c.Hosts[h.Name]; {
		case c.Etcd.Members != nil && !entry.Voter, s.Condition == Down, s.Condition == NotCreated:
		case s.Condition.Unreachable():
			n.unknown++
		case s.Condition == Stopped, s.EtcdHidden: // Hidden data returns when the mounts are corrected.
			n.intact, n.stopped = n.intact+1, n.stopped+1
		case s.EtcdData != NoData:
			n.intact++
			if unit := c.Facts[resource.Unit{Host: h.Name, Name: "etcd.service"}.Key()]; unit.Failing {
				n.crashed++
			} else if !unit.Active {
				n.stopped++
			}
		}
	}
	return n
}

// etcdCondition needs the conditions of the hosts.
func (c *Model) etcdCondition(snapshot Snapshot) EtcdCondition {
	list, n := c.Etcd.Members, c.count()
	switch {
	case c.Inventory.ExternalEtcd:
		return EtcdExternal
	case snapshot.CertificatesExpired:
		return EtcdExpired
	case list.Alive() >= list.Quorum():
		return EtcdQuorum
	case !snapshot.NothingServes && !c.EtcdRan && c.Running.None():
		return EtcdNew
	case !snapshot.NothingServes:
		return EtcdUnconfirmed
	case !list.Lost() && n.majority(n.unknown):
		return EtcdUnknown
	case n.majority(n.intact) && (n.unknown > 0 || n.stopped > 0 && n.majority(n.intact-n.crashed)):
		return EtcdStopped
	case n.majority(n.intact):
		return EtcdFailing
	case n.majority(n.intact + n.unknown):
		return EtcdUndecided
	}
	return EtcdLost
}

// MayNeedRestore reports whether a finding can recommend a restore, and therefore needs Etcd.NewestData.
func (c *Model) MayNeedRestore() bool {
	if c.Teardown || !c.EtcdRan && c.Running.None() {
		return false
	}
	return c.Etcd.Condition.Unavailable() || c.Etcd.Condition == EtcdUnconfirmed && c.Restore == nil
}

// IfLost returns what to do if the machine of a host is permanently lost. A member can be replaced only with a quorum.
func (c *Model) IfLost(h inventory.Host) *remedy.Repair {
	provisioned, etcd := c.Spec.Spec.Provider.MakesHosts(), c.Etcd.Condition
	replaceable := !c.Inventory.RunsEtcd(h) || !etcd.Unavailable() || etcd == EtcdExpired && c.hasWorkingMajority()
	switch {
	case replaceable && provisioned:
		return remedy.ReplaceHost(remedy.Do("if the machine is permanently lost"), c.Spec.Path, h.Name)
	case replaceable:
		return remedy.ReplaceHost(remedy.Do("if the machine is permanently lost, prepare a new machine and set its address in the spec").Then("then replace the host"), c.Spec.Path, h.Name)
	case etcd != EtcdLost && etcd != EtcdUnknown && c.Restore == nil:
		return remedy.Run(remedy.Manual, remedy.Do("the other members may be able to regain the quorum").Then("for the steps"), remedy.Clusterctl("doctor", c.Spec.Path))
	case provisioned:
		return remedy.Run(remedy.Restore, remedy.Do("if the machine is permanently lost, delete it at the provider and restore the newest data (the restore recreates the machine)"), c.RestoreNewest())
	}
	return remedy.Run(remedy.Restore, remedy.Do("if the machine is permanently lost, remove or replace it in the spec, and restore the newest data"), c.RestoreNewest())
}
