package phases

import (
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// etcdWaves: the members that vote already, then those that join, one after the other. A member
// that joins is added as a learner, started, and votes only when it has caught up: until then the
// cluster needs it for nothing. Of members that are restarted the leader comes last, when the others
// can follow a new version.
func etcdWaves(c *cluster.Model) ([]engine.Wave, error) {
	all, err := c.Resources([]string{"etcd"}, cluster.Everything)
	if err != nil {
		return nil, err
	}
	joining := map[string]bool{}
	for _, h := range c.Joiners() {
		joining[h.Name] = true
	}
	byHost := map[string][]resource.Resource{}
	voting := engine.Wave{Gates: gate.EtcdMember, Before: gate.EtcdCanSpare}
	for _, r := range all {
		if name := r.Key().Host; joining[name] {
			byHost[name] = append(byHost[name], r)
		} else {
			voting.Resources = append(voting.Resources, r)
		}
	}
	waves := []engine.Wave{voting}
	if moved := moved(c); len(moved.Resources) > 0 && len(c.Etcd.Members.Voters()) > 1 && !c.Etcd.Members.Lost() {
		waves = []engine.Wave{moved, voting} // the others must know where it will be
	} else if len(moved.Resources) > 0 {
		// The list can change only with a quorum, and two moved members cannot reach each other until it has changed.
		waves = []engine.Wave{{Resources: voting.Resources, Gates: gate.EtcdQuorum, Before: gate.EtcdCanSpare}, moved, voting}
	}
	for _, h := range c.Joiners() {
		waves = append(waves, join(c, h, byHost[h.Name])...)
	}
	return waves, nil
}

// moved are members whose host has another address than the list says.
func moved(c *cluster.Model) engine.Wave {
	var w engine.Wave
	order, circle := c.Moved()
	for _, h := range append(order, circle...) {
		w.Resources = append(w.Resources, resource.Member{Name: h.Name, PeerURL: cluster.PeerURL(h)})
	}
	return w
}

// join is the waves by which one host becomes a voting member.
func join(c *cluster.Model, h inventory.Host, wants []resource.Resource) []engine.Wave {
	url := cluster.PeerURL(h)
	member := resource.Member{Name: h.Name, PeerURL: url}
	rollback := []resource.Resource{resource.NoMember{Name: h.Name, PeerURL: url, Learner: true}, resource.Aside{Host: h.Name}}
	stop := []resource.Resource{resource.NoUnit{Host: h.Name, Name: "etcd.service", Running: true}}
	var waves []engine.Wave
	if !c.Learner(h) {
		if _, there := c.Etcd.Members.Find(h.Name, url); there { // one that never started, lost its data, or is replaced
			NoWaves := resource.NoMember{Name: h.Name, PeerURL: url, Learner: !c.Rejoins(h.Name)}
			waves = append(waves, engine.Wave{Resources: []resource.Resource{NoWaves}, Why: "the host joins as a new member"})
		}
		waves = append(waves,
			engine.Wave{Resources: []resource.Resource{resource.Aside{Host: h.Name}}, Why: "stale etcd data"},
			engine.Wave{Resources: []resource.Resource{member}, Entry: func(e *engine.Env) []health.Condition { return gate.PeersReachable(e, h) }})
	}
	return append(waves,
		engine.Wave{Resources: wants, Gates: gate.CaughtUp, Rollback: append(stop, rollback...)},
		engine.Wave{Resources: []resource.Resource{resource.Voter{Name: h.Name, PeerURL: url}}, Entry: func(e *engine.Env) []health.Condition { return gate.CaughtUp(e, h) }, Rollback: rollback},
		engine.Wave{Resources: wants, Gates: gate.EtcdMember})
}
