package down

import (
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
)

// Runbook removes the cluster from hosts that outlive it.
func Runbook() []engine.Phase {
	return []engine.Phase{{Name: "hosts", Doc: "remove units, files, pods and data", Waves: vacantHosts}}
}

// vacantHosts returns one wave, so that an unreachable host does not block the others.
func vacantHosts(c *cluster.Model) ([]engine.Wave, error) {
	var out []resource.Resource
	for _, h := range c.InScope(c.Known().Hosts) {
		out = append(out, c.Vacant(h, true))
	}
	return []engine.Wave{{Resources: out}}, nil
}
