package gcp

import (
	"os"
	"testing"

	"sigs.k8s.io/yaml"

	"clusterctl/e2e/cloudtest"
)

// TestRoleFileIsWhatTheProgramNeeds: docs/gcp-role.yaml is for whoever runs clusterctl. The permissions are those of
// the methods that the provider calls for a type (Compute Engine API and IAM API, IAM permissions).
func TestRoleFileIsWhatTheProgramNeeds(t *testing.T) {
	text, err := os.ReadFile("../../../docs/gcp-role.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var role struct {
		IncludedPermissions []string `json:"includedPermissions"`
	}
	if err := yaml.Unmarshal(text, &role); err != nil {
		t.Fatal(err)
	}
	compute := func(thing string, verbs ...string) []string {
		out := make([]string, len(verbs))
		for i, verb := range verbs {
			out[i] = "compute." + thing + "." + verb
		}
		return out
	}
	with := func(its []string, more ...string) []string { return append(its, more...) }
	cloudtest.Permissions(t, role.IncludedPermissions, Types(), map[string][]string{
		"": {
			"compute.globalOperations.get", "compute.regionOperations.get", "compute.zoneOperations.get", "compute.projects.get", "compute.regions.get", "compute.zones.get",
			"orgpolicy.policy.get",
			"compute.regions.list", // pulumi-gcp validates the region
		},
		recordType:         nil, // granted on the zone
		identityPoolType:   nil, // roles/iam.workloadIdentityPoolAdmin
		OIDCProviderType:   nil,
		InstanceMemberType: compute("instances", "getIamPolicy", "setIamPolicy"),
		networkType:        compute("networks", "create", "delete", "get", "updatePolicy", "use"),
		subnetworkType:     compute("subnetworks", "create", "delete", "get", "use"),
		routerType:         compute("routers", "create", "delete", "get"),
		routerNatType:      compute("routers", "get", "update"),
		firewallType:       with(compute("firewalls", "create", "delete", "get", "update"), "compute.networks.updatePolicy"),
		accountType:        {"iam.serviceAccounts.create", "iam.serviceAccounts.delete", "iam.serviceAccounts.get", "iam.serviceAccounts.update"},
		accountMemberType:  {"iam.serviceAccounts.getIamPolicy", "iam.serviceAccounts.setIamPolicy"},
		roleType:           {"iam.roles.create", "iam.roles.delete", "iam.roles.get", "iam.roles.undelete", "iam.roles.update"},
		memberType:         {"resourcemanager.projects.get", "resourcemanager.projects.getIamPolicy", "resourcemanager.projects.setIamPolicy"},
		addressType:        compute("addresses", "create", "createInternal", "delete", "deleteInternal", "get", "setLabels", "use", "useInternal"),
		healthCheckType:    with(compute("regionHealthChecks", "create", "delete", "get", "update", "useReadOnly"), compute("healthChecks", "create", "delete", "get", "update", "useReadOnly")...),
		instanceGroupType:  with(compute("instanceGroups", "create", "delete", "get", "list", "update", "use"), "compute.instances.use"),
		backendServiceType: compute("regionBackendServices", "create", "delete", "get", "update", "use"),
		forwardingRuleType: compute("forwardingRules", "create", "delete", "get", "setLabels", "update"),
		DiskType:           compute("disks", "create", "delete", "get", "resize", "setLabels", "update", "use"),
		MachineType: with(compute("instances", "attachDisk", "create", "delete", "detachDisk", "get", "getSerialPortOutput", "setLabels", "setMachineType", "setMetadata", "setServiceAccount", "setTags", "start", "stop", "update"),
			"compute.diskTypes.get", "compute.disks.create", "compute.images.get", "compute.images.getFromFamily", "compute.images.useReadOnly", "compute.machineTypes.get",
			"compute.subnetworks.use", "compute.subnetworks.useExternalIp", "iam.serviceAccounts.actAs"),
	})
}
