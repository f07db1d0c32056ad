package phases

import (
	"slices"

	"clusterctl/components/addon"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
)

// addonWaves: those that come with the cluster together, then each of the spec's own, behind the gates of all before it:
// they may need names, volumes or a webhook of one another. Before all of them, images go to hosts that this run does not touch:
// their pods run there, too.
func addonWaves(c *cluster.Model) ([]engine.Wave, error) {
	accounts, err := cluster.DefaultAccounts(c)
	if err != nil {
		return nil, err
	}
	images, err := c.ImagesOfUntouched()
	if err != nil {
		return nil, err
	}
	first, waves := []engine.Wave{{Resources: images}}, []engine.Wave{{Resources: accounts}}
	if c.Network().Brought() { // Otherwise the cloud controller may need a network that comes later.
		waves[0].Entry = gate.InitializedByAddon
	}
	for i, a := range c.OurAddons() {
		if a.First {
			first = append(first, engine.Wave{Resources: a.Objects})
			continue
		}
		if a.Last {
			waves = append(waves, engine.Wave{Resources: a.Objects})
			continue
		}
		if !a.Own {
			waves[0].Resources = append(waves[0].Resources, a.Objects...)
			continue
		}
		wave := engine.Wave{Resources: a.Objects, Entry: func(e *engine.Env) []health.Condition {
			if a.Overtaken || !networkBefore(e.Cluster, i) {
				return gate.AddonEntry(e, i, nil)
			}
			return gate.AddonEntry(e, i, gate.AddonsAvailable(e, i, 0))
		}}
		if pods := c.AgentRollout(a).Pods; pods != nil {
			wave.Resources, wave.Gates = append(slices.Clone(a.Objects), *pods), gate.AgentReplaced
		}
		waves = append(waves, wave)
	}
	if stale := c.StaleDNS(); stale != nil { // The spec's own add-ons may need external names.
		waves = slices.Insert(waves, 1, engine.Wave{Resources: stale})
	}
	return append(first, waves...), nil
}

// networkBefore reports whether pods can be connected before the add-on with this index: by the cluster's network, or one that
// an add-on before it brings.
func networkBefore(c *cluster.Model, index int) bool {
	n := c.Spec.Spec.Network
	return c.Network().Brought() || slices.ContainsFunc(c.OurAddons()[:index], func(a addon.Addon) bool {
		return cluster.InstallsOperatedAgent(a, network.ForeignOf(n)) ||
			slices.ContainsFunc(a.Objects, func(r resource.Resource) bool { return r.Key().Name == "DaemonSet.apps/"+n.Agent() })
	})
}
