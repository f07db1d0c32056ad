//go:build realclouds

package realclouds

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"
)

// requiredPermissions returns the permission of a method, and those that the fields of its request add.
func requiredPermissions(t *testing.T, method apicheck.Method, r request) []string {
	t.Helper()
	if method.ID == "cloudresourcemanager.projects.testIamPermissions" {
		return nil
	}
	if method.ID == "cloudresourcemanager.projects.getEffectiveOrgPolicy" {
		return []string{"orgpolicy.policy.get"}
	}
	body, err := json.Marshal(r.Body)
	must(t, err)
	byField := map[string]map[string]string{
		"compute.addresses.insert":             {"INTERNAL": "compute.addresses.createInternal", "subnetwork": "compute.subnetworks.use"},
		"compute.disks.insert":                 {"labels": "compute.disks.setLabels"},
		"compute.firewalls.insert":             {"network": "compute.networks.updatePolicy"},
		"compute.instanceGroups.addInstances":  {"instance": "compute.instances.use"},
		"compute.instances.attachDisk":         {"source": "compute.disks.use"},
		"compute.targetPools.addInstance":      {"instance": "compute.instances.use"},
		"compute.targetPools.insert":           {"instances": "compute.instances.use", "healthChecks": "compute.httpHealthChecks.useReadOnly"},
		"compute.regionBackendServices.insert": {"group": "compute.instanceGroups.use", "healthChecks": "compute.regionHealthChecks.useReadOnly"},
		"compute.routers.insert":               {"network": "compute.networks.updatePolicy"},
		"compute.subnetworks.insert":           {"network": "compute.networks.updatePolicy"},
		"compute.forwardingRules.insert": {
			"EXTERNAL": "compute.addresses.use", "INTERNAL": "compute.addresses.useInternal", "backendService": "compute.regionBackendServices.use",
			"network": "compute.networks.use", "subnetwork": "compute.subnetworks.use", "target": "compute.targetPools.use",
		},
		"compute.instances.insert": {
			"accessConfigs": "compute.subnetworks.useExternalIp", "email": "iam.serviceAccounts.actAs", "initializeParams": "compute.disks.create",
			"labels": "compute.instances.setLabels", "metadata": "compute.instances.setMetadata", "natIP": "compute.addresses.use",
			"serviceAccounts": "compute.instances.setServiceAccount", "source": "compute.disks.use", "sourceImage": "compute.images.useReadOnly",
			"subnetwork": "compute.subnetworks.use", "tags": "compute.instances.setTags",
		},
	}
	if strings.Contains(string(body), "/global/healthChecks/") {
		byField["compute.regionBackendServices.insert"]["healthChecks"] = "compute.healthChecks.useReadOnly"
	}
	out := []string{method.Permission()}
	for field, permission := range byField[method.ID] {
		if strings.Contains(string(body), `"`+field+`"`) {
			out = append(out, permission)
		}
	}
	return out
}

// controlPlaneRoles returns the permissions of the custom roles that were granted to the control plane's service account,
// by the part of their ID that names their purpose.
func controlPlaneRoles(t *testing.T, requests []request) map[string][]string {
	t.Helper()
	created, granted := map[string][]string{}, map[string][]string{}
	for _, r := range requests {
		var body struct {
			RoleID string
			Role   struct{ IncludedPermissions []string }
			Policy struct {
				Bindings []struct {
					Role    string
					Members []string
				}
			}
		}
		text, err := json.Marshal(r.Body)
		must(t, err)
		must(t, json.Unmarshal(text, &body))
		created[r.Path+"/"+body.RoleID] = body.Role.IncludedPermissions
		for _, b := range body.Policy.Bindings {
			if slices.ContainsFunc(b.Members, func(m string) bool { return strings.Contains(m, "-cp@") }) {
				purpose, _, _ := strings.Cut(b.Role[strings.LastIndex(b.Role, ".")+1:], "_")
				granted[purpose] = created[b.Role]
			}
		}
	}
	granted["autoscaler"] = append(granted["autoscaler"], granted["power"]...)
	return granted
}

func readRole(t *testing.T, path string) []string {
	t.Helper()
	var role struct{ IncludedPermissions []string }
	text, err := os.ReadFile(path)
	must(t, err)
	must(t, yaml.Unmarshal(text, &role))
	return role.IncludedPermissions
}

// checkGCPRole requires that the documented role consists of the recorded permissions and those in gcp-unrecorded.yaml.
func checkGCPRole(t *testing.T, recorded []string) {
	t.Helper()
	derived := slices.Concat(recorded, readRole(t, "testdata/gcp-unrecorded.yaml"))
	slices.Sort(derived)
	if diff := cmp.Diff(slices.Compact(derived), readRole(t, "../../docs/gcp-role.yaml")); diff != "" {
		t.Errorf("gcp-role.yaml (-derived +documented):\n%s", diff)
	}
}
