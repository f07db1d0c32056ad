package spec

import "slices"

// HostNames returns the names of all hosts, both listed and provisioned ones.
func (c *Cluster) HostNames() []string {
	s := c.Spec
	names := slices.Concat(c.poolNames(ControlPlanePool, s.ControlPlane.Hosts, s.ControlPlane.Replicas), c.poolNames(EtcdPool, s.Etcd.Hosts, s.Etcd.Replicas))
	for _, pool := range s.Workers {
		names = append(names, c.poolNames(pool.Name, pool.Hosts, pool.Replicas)...)
	}
	return names
}

// EtcdHostNames returns the names of the hosts that run etcd.
func (c *Cluster) EtcdHostNames() []string {
	s := c.Spec
	if dedicated := c.poolNames(EtcdPool, s.Etcd.Hosts, s.Etcd.Replicas); len(dedicated) > 0 || s.Etcd.External != nil {
		return dedicated
	}
	return c.poolNames(ControlPlanePool, s.ControlPlane.Hosts, s.ControlPlane.Replicas)
}

func (c *Cluster) poolNames(pool string, listed []Host, replicas int) []string {
	var names []string
	for _, h := range listed {
		names = append(names, h.Name)
	}
	for i := range replicas {
		names = append(names, c.HostName(pool, i+1))
	}
	return names
}
