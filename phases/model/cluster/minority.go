package cluster

import (
	"slices"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// DeadMinority returns the control-plane and etcd hosts of the cluster that are down. It returns none unless the cluster can
// work without them: most control planes respond, and most etcd members respond and have their data.
func (c *Model) DeadMinority() (names []string) {
	inCluster := func(h inventory.Host) bool {
		was, known := c.Before.Get(h.Name)
		return known && was.Role == h.Role && was.Address == h.Address
	}
	for _, h := range c.Inventory.MayHoldEtcd() {
		if c.Hosts[h.Name].Condition == Down && inCluster(h) && h.Name != c.Replace.Host {
			names = append(names, h.Name)
		}
	}
	if len(names) == 0 || c.Adoption != nil || !c.hasWorkingMajority() {
		return nil
	}
	return names
}

func (c *Model) hasWorkingMajority() bool {
	most := func(hosts []inventory.Host, holds func(HostStatus) bool) bool {
		return 2*len(c.Where(hosts, holds)) > len(hosts)
	}
	if !most(c.Inventory.ControlPlanes(), func(s HostStatus) bool { return s.Condition.Responds() }) {
		return false
	}
	if c.Inventory.ExternalEtcd {
		return true
	}
	repairable := c.Restore != nil || slices.Contains([]EtcdCondition{EtcdQuorum, EtcdUnconfirmed, EtcdExpired, EtcdStopped}, c.Etcd.Condition)
	return repairable && most(c.Inventory.Members(), func(s HostStatus) bool { return s.Condition.Responds() && s.EtcdData == HasData })
}

// EvictedMembers returns the evicted hosts whose etcd members the run can remove now. That needs a quorum, which the run
// may have to regain first.
func (c *Model) EvictedMembers() []inventory.Host {
	if c.Etcd.Condition != EtcdQuorum {
		return nil
	}
	return slices.DeleteFunc(c.Inventory.Members(), func(h inventory.Host) bool { return !slices.Contains(c.Evicted, h.Name) })
}

// PostponedJoins returns the etcd hosts without data while the members' certificates are expired. No member can be added
// before these are renewed, so the run excludes the hosts until it surveys again.
func (c *Model) PostponedJoins() []inventory.Host {
	if c.Etcd.Condition != EtcdExpired {
		return nil
	}
	return c.Where(c.Inventory.Members(), func(s HostStatus) bool { return s.EtcdData == NoData })
}

// TwoMembers returns the warning for a cluster whose spec has two etcd members.
func (c *Model) TwoMembers() finding.Finding {
	return finding.Finding{Check: "etcd-members", Code: "etcd-redundancy", Severity: finding.SeverityWarning,
		Message: "etcd has 2 members and no fault tolerance: the API is unavailable while either of them is down or restarts",
		Remedy:  remedy.Do("add a third host that runs etcd to the spec, and run").Run("clusterctl", "up", c.Spec.Path)}
}
