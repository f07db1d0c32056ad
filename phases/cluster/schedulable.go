package cluster

// OnlySchedulable reports whether a host is the only node that the spec provides for workloads. A reboot does not drain it.
func (c *Model) OnlySchedulable(host string) bool {
	nodes := c.Inventory.Workers()
	if *c.Spec.Spec.ControlPlane.Schedulable || len(nodes) == 0 {
		nodes = c.Inventory.Nodes()
	}
	return len(nodes) == 1 && nodes[0].Name == host
}
