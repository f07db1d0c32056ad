package phases

import (
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/gate"
	"clusterctl/phases/health"
	"clusterctl/provision/inventory"
)

// Replace is the runbook of replace. It is Up, after a phase that resets a host whose machine cannot be recreated.
func Replace() []engine.Phase {
	reset := engine.Phase{Name: "reset", Doc: "delete the components and runtime state of the host that is reinstalled", Waves: resetWaves, Resets: true}
	return slices.Insert(Up(), 0, reset)
}

// resetWaves removes a member that is replaced before it stops etcd. Any other member keeps its data.
func resetWaves(c *cluster.Model) (waves []engine.Wave, _ error) {
	h, listed := c.Inventory.Get(c.Replace.Host)
	if !listed || !c.Replace.Reinstall || !c.Hosts[h.Name].Online() {
		return nil, nil
	}
	if c.DrainsBeforeReset(h) {
		waves = append(waves, engine.Wave{Resources: []resource.Resource{resource.NoPods{Node: h.Name}}})
	}
	if c.Etcd.Replacing == h.Name {
		waves = append(waves, withoutMember(h), engine.Wave{Resources: []resource.Resource{resource.Aside{Host: h.Name}}})
	}
	for i := range waves {
		waves[i].Why = "the host is reinstalled"
	}
	reset := c.Vacant(h, false)
	reset.Reinstall = true
	return append(waves, engine.Wave{Resources: []resource.Resource{reset}, Entry: func(e *engine.Env) (gates []health.Condition) {
		if m, _ := c.Etcd.Members.Find(h.Name, ""); m.Voter && c.Etcd.Replacing != h.Name {
			gates = gate.EtcdCanSpare(e, h)
		}
		if h.Role == inventory.ControlPlane {
			gates = append(gates, gate.OtherAPIServers(e, h)...)
		}
		return gates
	}}), nil
}
