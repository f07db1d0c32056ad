package cluster

import "clusterctl/provision/inventory"

// Refuge says whether the pods of a node can move to another one.
type Refuge uint8

// Values of Refuge.
const (
	NoRefuge          Refuge = iota // the spec has no other node for workloads
	RefugeUnavailable               // all other nodes for workloads are down or cordoned
	RefugeAvailable                 // another node accepts pods, or is on standby and can be started
)

// Refuge returns whether another node can take the pods of a host. Every command that drains a node uses it.
func (c *Model) Refuge(host string) Refuge {
	self, _ := c.Inventory.Get(host)
	planes := c.Spec.PlanesSchedulable() || self.Role == inventory.ControlPlane // The pods of a control plane tolerate its taint.
	best := NoRefuge
	for _, h := range c.Inventory.Hosts {
		switch s := c.Hosts[h.Name]; {
		case h.Name == host || h.Role != inventory.Worker && (!planes || h.Role != inventory.ControlPlane):
		case s.Condition.Absent() && c.Replace.Host != "": // The provider creates it only after the replaced host is drained.
			best = RefugeUnavailable
		case !s.Unschedulable && (s.Condition == Standby || s.Scope != Excluded):
			return RefugeAvailable
		default:
			best = RefugeUnavailable
		}
	}
	return best
}

// OnlySchedulable reports whether the spec provides no other node for the pods of a host. A reboot does not drain it.
func (c *Model) OnlySchedulable(host string) bool { return c.Refuge(host) == NoRefuge }

// DrainsBeforeRemoval reports whether the pods of a removed host are evicted. An eviction needs the kubelet, but no login.
func (c *Model) DrainsBeforeRemoval(l Leaver) bool {
	evictable := !l.Away || l.Host.SSH.Address != "" && c.Hosts[l.Host.Name].NodeReady
	return l.Host.Role != inventory.Etcd && evictable && c.Refuge(l.Host.Name) != NoRefuge
}
