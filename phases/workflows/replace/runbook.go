package replace

import (
	"cmp"

	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// RetireRunbook takes a host out of service before an ordinary Up installs it again.
func RetireRunbook() []engine.Phase {
	return []engine.Phase{{Name: "retire", Doc: "drain the host that is replaced, and remove its components and any etcd member", Waves: retireWaves,
		Gates: func(e *engine.Env) []health.Condition { return canRetire(e, e.Cluster.MachineToDelete()) }}}
}

// retireWaves removes a member that is replaced before it stops etcd. Any other member keeps its data.
func retireWaves(c *cluster.Model) (waves []engine.Wave, _ error) {
	h, listed := c.Inventory.Get(c.Replace.Host)
	if !listed {
		return nil, nil
	}
	online, deleted := c.Hosts[h.Name].Online(), c.MachineToDelete() != ""
	if (deleted || c.Replace.Reinstalls()) && c.DrainsBeforeReset(h) {
		waves = append(waves, engine.Wave{Resources: []resource.Resource{resource.NoPods{Node: h.Name}}})
	}
	_, member := c.Etcd.Members.Find(h.Name, cluster.PeerURL(h))
	if c.Etcd.Replacing == h.Name {
		waves, member = append(waves, phases.WithoutMember(h)), false
	}
	for _, other := range c.Inventory.Members() {
		if w := phases.WithoutMember(other); other.Name != h.Name && c.Hosts[h.Name].OtherEtcd && c.Hosts[other.Name].OtherEtcd {
			w.Why = "it has the data of another etcd cluster"
			server := resource.NoUnit{Host: other.Name, Name: "kube-apiserver.service"} // Its keys may be outdated too.
			waves = append(waves, w, engine.Wave{Why: w.Why, Resources: []resource.Resource{server, resource.Aside{Host: other.Name}}})
		} else if other.Name != h.Name && c.Rejoins(other.Name) {
			w.Why = "it has lost its data"
			waves = append(waves, w)
		}
	}
	if online && !deleted && !member && c.Etcd.Members != nil && c.Inventory.RunsEtcd(h) {
		waves = append(waves, engine.Wave{Resources: []resource.Resource{resource.Aside{Host: h.Name}}})
	}
	for i := range waves {
		waves[i].Why = cmp.Or(waves[i].Why, "the host is replaced")
	}
	if !online || !c.Replace.Reinstalls() {
		return waves, nil
	}
	reset := c.Vacant(h, false)
	reset.Reinstall = true
	return append(waves, engine.Wave{Resources: []resource.Resource{reset}, Entry: func(e *engine.Env) []health.Condition { return canRetire(e, h.Name) }}), nil
}

// canRetire holds when the control plane works without what still runs on a host.
func canRetire(e *engine.Env, name string) (gates []health.Condition) {
	c := e.Cluster
	h, listed := c.Inventory.Get(name)
	if !listed || !c.Hosts[name].Online() {
		return nil
	}
	if m, _ := c.Etcd.Members.Find(name, ""); m.Voter && c.Etcd.Replacing != name {
		gates = gate.EtcdCanSpare(e, h)
	}
	if h.Role == inventory.ControlPlane {
		gates = append(gates, gate.OtherAPIServers(e, h)...)
	}
	return gates
}
