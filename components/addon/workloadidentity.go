package addon

import (
	"clusterctl/components/workloadidentity"
	"clusterctl/provision/spec"
)

// WorkloadIdentity returns the add-on that injects cloud credentials into pods, if the spec lists roles for them.
func WorkloadIdentity(c *spec.Cluster, oidcProvider string) ([]Addon, error) {
	objects, err := workloadidentity.Objects(c, oidcProvider)
	if len(objects) == 0 {
		return nil, err
	}
	return []Addon{{Title: "workload identity", Objects: objects, SinceMinor: spec.CredentialInjectionMinor}}, err
}
