package cluster

import (
	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
)

// leavingHosts returns the hosts that are still in the cluster but no longer in the spec.
func (c *Cluster) leavingHosts() []inventory.Host {
	var out []inventory.Host
	for _, l := range c.Leaving {
		out = append(out, l.Host)
	}
	return out
}

// FirewallsWithoutLeavers returns the hosts' firewall rules for the time after the leaving hosts are removed.
func (c *Cluster) FirewallsWithoutLeavers(skip map[string]bool) []resource.Resource {
	if len(c.Leaving) == 0 {
		return nil
	}
	var out []resource.Resource
	for _, h := range c.Reachable(skip) {
		n := c.Node(h)
		n.Leaving = nil
		out = append(out, linux.Firewalld(n)...)
	}
	return out
}

// Installs reports whether a host lacks any of its binaries or images. It is true if they cannot be determined.
func (c *Cluster) Installs(h inventory.Host, facts resource.Facts) bool {
	missing, err := c.onHost(h, nil, func(r resource.Resource) bool {
		a, ok := r.(resource.Artifact)
		return ok && a.Size > 0 && facts[a.Key()].Digest != a.Digest()
	})
	return err != nil || len(missing) > 0
}
