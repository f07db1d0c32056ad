package inputs

import (
	"slices"

	"clusterctl/provision/inventory"
)

// withHostKeyChecks returns hosts that a backup's state lists, with their host keys checked as the spec's are. Otherwise, a
// forged state could make clusterctl log in to any machine, and send it the sudo password.
func withHostKeyChecks(hosts []inventory.Host, spec inventory.Inventory) []inventory.Host {
	hosts = slices.Clone(hosts)
	for i, h := range hosts {
		model, listed := spec.Get(h.Name)
		if !listed && len(spec.Hosts) > 0 {
			model = spec.Hosts[0]
		}
		for hop := &hosts[i].SSH; hop != nil; hop = hop.Bastion {
			hop.Insecure, hop.KnownHostsPath = model.SSH.Insecure, model.SSH.KnownHostsPath
			if hop.Bastion != nil {
				hop.Bastion = new(*hop.Bastion)
			}
			if model.SSH.Bastion != nil {
				model.SSH = *model.SSH.Bastion
			}
		}
	}
	return hosts
}
