package hostconfig

import (
	"slices"

	"clusterctl/components"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// HostSecrets returns the secret files of the host settings that have a source.
func HostSecrets(s *spec.Cluster) (out []components.HostSecret) {
	for _, layer := range s.AllHostLayers() {
		for _, file := range (spec.HostLayers{layer}).Files() {
			if file.Value.Source == "" || !file.Value.Secret {
				continue
			}
			out = append(out, components.HostSecret{
				Field: file.Field.Child("source").String(), From: spec.Elsewhere{Path: file.Value.Source}, Path: file.Name,
				On: func(_ inventory.Inventory, h inventory.Host) bool {
					return slices.ContainsFunc(Layers(s, h).Files(), func(other spec.Setting[spec.HostFile]) bool { return other.Field.String() == file.Field.String() })
				},
			})
		}
	}
	return out
}
