package cluster

import (
	"slices"

	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
)

// leavingHosts returns the hosts that are still in the cluster but no longer in the spec. Once all have left, it returns none,
// so that a resumed run does not admit them to the firewalls again.
func (c *Model) leavingHosts() []inventory.Host {
	if !slices.ContainsFunc(c.Leaving, c.hasYetToLeave) {
		return nil
	}
	var out []inventory.Host
	for _, l := range c.Leaving {
		out = append(out, l.Host)
	}
	return out
}

func (c *Model) hasYetToLeave(l Leaver) bool {
	_, member := c.Etcd.Members.Find(l.Host.Name, PeerURL(l.Host))
	registered := l.Host.Role != inventory.Etcd && c.Facts[resource.NoNode{Name: l.Host.Name}.Key()] != resource.Gone()
	return l.Deferred || member || registered || !l.Cleaned && !l.Away
}

// FirewallsWithoutLeavers returns the hosts' firewall rules for the time after the leaving hosts are removed.
func (c *Model) FirewallsWithoutLeavers() []resource.Resource {
	if len(c.Departing()) == 0 {
		return nil
	}
	var deferred []inventory.Host
	for _, l := range c.Leaving {
		if l.Deferred {
			deferred = append(deferred, l.Host)
		}
	}
	var out []resource.Resource
	for _, h := range c.InScope(c.Inventory.Hosts) {
		n := c.Node(h)
		n.Leaving = deferred
		out = append(out, linux.Firewall(n)...)
	}
	return out
}

// Installs reports whether a host lacks any of its binaries or images. It is true if they cannot be determined.
func (c *Model) Installs(h inventory.Host, facts resource.Facts) bool {
	missing, err := c.onHost(h, nil, func(r resource.Resource) bool {
		a, ok := r.(resource.Artifact)
		return ok && a.Size > 0 && facts[a.Key()].Digest != a.Digest() && facts[a.Key()].Digest != resource.SeedOver
	})
	return err != nil || len(missing) > 0
}

// RoleChange is a host whose role in the spec differs from its role in the last run.
type RoleChange struct {
	Host     string
	From, To string // for messages
}

// RoleChanges returns the changes of role that cannot be made in place. Only a worker can become a control-plane host.
func (d Desired) RoleChanges() []RoleChange {
	title := map[inventory.Role]string{inventory.ControlPlane: "a control plane", inventory.Worker: "a worker", inventory.Etcd: "an etcd host"}
	var out []RoleChange
	for _, was := range d.Before.Hosts {
		is, ok := d.Inventory.Get(was.Name)
		if ok && is.Role != was.Role && (was.Role != inventory.Worker || is.Role != inventory.ControlPlane) {
			out = append(out, RoleChange{was.Name, title[was.Role], title[is.Role]})
		}
	}
	return out
}
