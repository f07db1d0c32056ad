package phases

import (
	"slices"
	"strings"

	"clusterctl/components/addon"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/gate"
	"clusterctl/phases/health"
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
		waves = append(waves, engine.Wave{Resources: a.Objects, Entry: func(e *engine.Env) []health.Condition {
			if a.Overtaken || !networkBefore(e.Cluster, i) {
				return gate.AddonEntry(e, i, nil)
			}
			return gate.AddonEntry(e, i, gate.AddonsAvailable(e, i, 0))
		}})
	}
	if stale := c.StaleDNS(); stale != nil { // The spec's own add-ons may need external names.
		waves = slices.Insert(waves, 1, engine.Wave{Resources: stale})
	}
	return append(first, waves...), nil
}

// networkBefore reports whether pods can be connected before the add-on with this index: by the cluster's network, or one that
// an add-on before it brings.
func networkBefore(c *cluster.Model, index int) bool {
	agent := c.Spec.Spec.Network.Agent()
	installer := network.ForeignNamed(agent).Installer
	return c.Network().Brought() || slices.ContainsFunc(c.OurAddons()[:index], func(a addon.Addon) bool {
		return slices.ContainsFunc(a.Objects, func(r resource.Resource) bool {
			name := r.Key().Name
			return name == "DaemonSet.apps/"+agent || installer != "" && strings.HasPrefix(name, installer+"/")
		})
	})
}
