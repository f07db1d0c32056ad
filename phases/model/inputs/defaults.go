package inputs

import (
	"cmp"

	"clusterctl/components/release"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// withPendingDefaults returns the spec with the previous values of the pending defaults that add-ons and the pod network depend on.
func withPendingDefaults(s *spec.Cluster, pending release.Defaults) *spec.Cluster {
	if pending.Has(release.CloudIntegration) && s.Spec.Provider.Cloud() != nil {
		s = s.WithCloud(func(c *spec.CloudSettings) { c.CNISettingsPending = true })
		s.Spec.Addons.CloudStorage.HealthCheck = cmp.Or(s.Spec.Addons.CloudStorage.HealthCheck, new(false))
		if gcp := s.Spec.Provider.GCP; gcp != nil {
			gcp.MetadataAccess = cmp.Or(gcp.MetadataAccess, spec.MetadataAllow)
		}
	}
	if pending.Has(release.HubbleRenewal) && s.Spec.Network.CNI == "cilium" {
		s = new(*s)
		s.HubbleRenewalPending = true
	}
	if pending.Has(release.PolicyEnforcement) {
		s = new(*s)
		s.Spec.Network.EnforcementPending = true
	}
	return s
}

// withPresentValues returns the spec with the values that the state knows of a running cluster, for the unset fields that
// keep them. A survey corrects them from the hosts.
func withPresentValues(s *spec.Cluster, id state.Identity, before inventory.Inventory) *spec.Cluster {
	switch {
	case id.Schedulable != nil:
		return s.KeepingSchedulable(*id.Schedulable)
	case len(before.Hosts) > 0: // Earlier releases derived the value in each run.
		return s.KeepingSchedulable(len(before.Workers()) == 0)
	}
	return s
}
