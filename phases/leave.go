package phases

import (
	"clusterctl/components/etcd"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// leaveWaves takes hosts out of the cluster one after the other: its pods move to others, the etcd
// member goes while the others have quorum, then all that runs on the host, then the node object. A host that cannot be
// reached is not cleaned up.
func leaveWaves(now cluster.Departure) func(*cluster.Model) ([]engine.Wave, error) {
	return func(c *cluster.Model) ([]engine.Wave, error) {
		var waves []engine.Wave
		for _, h := range c.InScope(c.Demoted()) {
			if now != cluster.Early {
				continue
			}
			for _, r := range []resource.Resource{resource.NoPods{Node: h.Name}, c.Emptied(h.Name), resource.NoNode{Name: h.Name}} {
				waves = append(waves, engine.Wave{Resources: []resource.Resource{r}})
			}
		}
		for _, l := range c.Leaving {
			if l.AwaitsAPI && now == cluster.Early {
				waves = append(waves, WithoutMember(l.Host))
			}
		}
		for _, h := range c.EvictedMembers() {
			if now == cluster.Early {
				wave := WithoutMember(h)
				wave.Why = "the host is down, and does not receive the new keys"
				waves = append(waves, wave)
			}
		}
		for _, l := range c.LeaveOrder(now) {
			waves = append(waves, leave(c, l)...)
		}
		for _, h := range c.RetireOrder(now) {
			waves = append(waves, retire(h)...)
		}
		if rules := c.FirewallsWithoutLeavers(); now == cluster.Late && len(rules) > 0 {
			waves = append(waves, engine.Wave{Resources: rules})
		}
		return waves, nil
	}
}

// retire takes the etcd member off a control plane that stays: API servers know the others by then.
func retire(h inventory.Host) []engine.Wave {
	stopped, gone := etcd.Left(h.Name)
	return []engine.Wave{WithoutMember(h), {Resources: stopped}, {Resources: gone}}
}

// WithoutMember removes a host's member while the others have quorum.
func WithoutMember(h inventory.Host) engine.Wave {
	member := resource.NoMember{Name: h.Name, PeerURL: cluster.PeerURL(h)}
	return engine.Wave{Resources: []resource.Resource{member}, Entry: func(e *engine.Env) []health.Condition {
		return []health.Condition{gate.QuorumWithout(e, member)}
	}}
}

func leave(c *cluster.Model, l cluster.Leaver) []engine.Wave {
	var waves []engine.Wave
	add := func(r resource.Resource) { waves = append(waves, engine.Wave{Resources: []resource.Resource{r}}) }
	node := l.Host.Role != inventory.Etcd
	if c.DrainsBeforeRemoval(l) {
		add(resource.NoPods{Node: l.Host.Name})
	}
	if l.Host.Role != inventory.Worker && !c.Inventory.ExternalEtcd {
		waves = append(waves, WithoutMember(l.Host))
	}
	if !l.Away {
		add(c.Vacant(l.Host, c.Purge))
	}
	if node {
		add(resource.NoNode{Name: l.Host.Name})
	}
	return waves
}
