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

// Refuge returns whether any of the candidates can take the pods of a host.
func (c *Model) Refuge(host string, candidates []inventory.Host) Refuge {
	best := NoRefuge
	for _, h := range candidates {
		s := c.Hosts[h.Name]
		switch {
		case h.Name == host:
		case !s.Unschedulable && (s.Reach == Standby || s.Scope != Excluded):
			return RefugeAvailable
		default:
			best = RefugeUnavailable
		}
	}
	return best
}

// WorkloadNodes returns the nodes of the spec that accept pods without a toleration.
func (c *Model) WorkloadNodes() []inventory.Host {
	if *c.Spec.Spec.ControlPlane.Schedulable {
		return c.Inventory.Nodes()
	}
	return c.Inventory.Workers()
}

// OnlySchedulable reports whether a host is the only node that the spec provides for workloads. A reboot does not drain it.
func (c *Model) OnlySchedulable(host string) bool {
	nodes := c.WorkloadNodes()
	if len(nodes) == 0 { // All pods tolerate the control plane's taint.
		nodes = c.Inventory.Nodes()
	}
	return c.Refuge(host, nodes) == NoRefuge
}

// DrainsBeforeRemoval reports whether the pods of a removed host are evicted. An eviction needs the kubelet, but no login.
func (c *Model) DrainsBeforeRemoval(l Leaver) bool {
	evictable := !l.Away || l.Host.SSH.Address != "" && c.Hosts[l.Host.Name].NodeReady
	return l.Host.Role != inventory.Etcd && evictable && c.Refuge(l.Host.Name, c.WorkloadNodes()) != NoRefuge
}
