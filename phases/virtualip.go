package phases

import (
	"clusterctl/components/vip"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
)

// virtualIPWaves starts the election once the API servers are ready.
func virtualIPWaves(c *cluster.Model) ([]engine.Wave, error) {
	if !c.Spec.VirtualIP().IsValid() {
		return nil, nil
	}
	access, err := vip.Objects()
	if err != nil {
		return nil, err
	}
	units, err := c.Resources([]string{vip.Name}, cluster.Everything)
	return []engine.Wave{{Resources: access}, {Resources: units}}, err
}
