package phases

import (
	"slices"

	"clusterctl/components/containerd"
	"clusterctl/components/resource"
	"clusterctl/phases/cluster"
	"clusterctl/phases/plan"
)

// registryTrial returns the changed registry settings of one node, which is tested before the others get them.
// It returns none if containerd restarts there, because that restart has the same test and may bring a new proxy.
func registryTrial(c *cluster.Model, nodeResources []resource.Resource) []resource.Resource {
	if !c.Spec.TestsImagePulls() || !c.APIResponded() {
		return nil
	}
	changed, restarts := map[string][]resource.Resource{}, map[string]bool{}
	for _, s := range plan.Diff(nodeResources, c.Facts) {
		restarts[s.Key.Host] = restarts[s.Key.Host] || s.Key.Name == "containerd.service" && s.Interrupts()
		if containerd.RegistryOfFile(s.Key.Name) != "" && s.Key.Kind != resource.KindNoTree && !s.Have.OnlyPermissions {
			changed[s.Key.Host] = append(changed[s.Key.Host], s.Want)
		}
	}
	for _, h := range slices.Concat(c.Inventory.Workers(), c.Inventory.ControlPlanes()) {
		if len(changed[h.Name]) > 0 && !restarts[h.Name] && c.Hosts[h.Name].NodeReady {
			return changed[h.Name]
		}
	}
	return nil
}
