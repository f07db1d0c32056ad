package gcp

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"clusterctl/provision/cloud/account"
	"clusterctl/provision/remedy"
)

// creationPermissions returns the permissions on the project that creating a resource needs.
func creationPermissions(r account.Resource) []string {
	if r.Type == addressType && r.Text("addressType") == "INTERNAL" {
		return []string{"compute.addresses.createInternal"}
	}
	return map[string][]string{
		MachineType:        {"compute.disks.create", "compute.instances.create", "compute.instances.setLabels", "compute.instances.setMetadata", "compute.instances.setServiceAccount"},
		DiskType:           {"compute.disks.create", "compute.disks.use"},
		networkType:        {"compute.networks.create", "compute.networks.updatePolicy"},
		subnetworkType:     {"compute.subnetworks.create", "compute.subnetworks.use"},
		routerType:         {"compute.routers.create", "compute.routers.update"},
		firewallType:       {"compute.firewalls.create"},
		addressType:        {"compute.addresses.create", "compute.addresses.use"},
		healthCheckType:    {"compute.regionHealthChecks.create"},
		instanceGroupType:  {"compute.instanceGroups.create", "compute.instanceGroups.update"},
		backendServiceType: {"compute.regionBackendServices.create"},
		forwardingRuleType: {"compute.forwardingRules.create"},
		accountType:        {"iam.serviceAccounts.actAs", "iam.serviceAccounts.create"},
		roleType:           {"iam.roles.create"},
		memberType:         {"resourcemanager.projects.getIamPolicy", "resourcemanager.projects.setIamPolicy"},
	}[r.Type]
}

// CheckAccess calls each API once, which shows whether it is enabled. It also reads the quotas.
func (c *client) CheckAccess(ctx context.Context, created []account.Resource, report *account.Report) error {
	creates := func(typ string) bool {
		return len(created) == 0 || slices.ContainsFunc(created, func(r account.Resource) bool { return r.Type == typ })
	}
	err := c.readQuotas(ctx)
	if response, answered := errors.AsType[*apiError](err); err != nil && (!answered || response.Code == http.StatusUnauthorized) {
		return err
	}
	if err != nil && !c.reportDisabled(computeAPI, err, report) {
		report.Unchecked("the quotas", err)
	}
	if creates(accountType) { // Any other result shows that the API is enabled.
		email := c.cluster.Metadata.Name + "-cp@" + c.cluster.Spec.Provider.GCP.Project + ".iam.gserviceaccount.com"
		c.reportDisabled(iamAPI, c.call(ctx, iamAPI, c.project+"/serviceAccounts/"+email, nil, &struct{}{}), report)
	}
	missing, err := c.missingPermissions(ctx, created)
	if err != nil && (!creates(memberType) || !c.reportDisabled(resourceManagerAPI, err, report)) {
		report.Unchecked("the permissions", err)
	}
	report.Denied(missing...)
	if err == nil { // The policies are in the same API.
		if err := c.checkOrgPolicies(ctx, created, report); err != nil {
			report.Unchecked("the organization policies", err)
		}
	}
	return nil
}

// reportDisabled adds a problem and returns true if err says that the API is disabled.
func (c *client) reportDisabled(called api, err error, report *account.Report) bool {
	response, answered := errors.AsType[*apiError](err)
	if !answered || !slices.Contains(response.Details, struct{ Reason string }{"SERVICE_DISABLED"}) {
		return false
	}
	report.Problem("the API %s is disabled; %s", called.service,
		remedy.Do("enable it, also in the project of your service account").Run("gcloud", "services", "enable", called.service, "--project", c.cluster.Spec.Provider.GCP.Project))
	return true
}

func (c *client) missingPermissions(ctx context.Context, created []account.Resource) ([]string, error) {
	needed := creationPermissions(account.Resource{Type: MachineType})
	for _, r := range created {
		needed = append(needed, creationPermissions(r)...)
	}
	needed = slices.Compact(slices.Sorted(slices.Values(needed)))
	body, err := json.Marshal(map[string][]string{"permissions": needed})
	if err != nil {
		return nil, err
	}
	var granted struct{ Permissions []string }
	if err := c.call(ctx, resourceManagerAPI, c.project+":testIamPermissions", body, &granted); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(needed, func(permission string) bool { return slices.Contains(granted.Permissions, permission) }), nil
}

func (*client) Machine(r account.Resource) (account.Machine, bool) {
	return account.Machine{
		Type: r.Text("machineType"), Zone: r.Text("zone"), Image: r.Text("bootDisk.initializeParams.image"), RootGiB: r.Number("bootDisk.initializeParams.size"),
	}, r.Type == MachineType
}

// MachineType counts no vCPUs for a shared-core type, so that a fraction never causes a refusal.
func (c *client) MachineType(ctx context.Context, name, zone string) (account.MachineType, error) {
	var found struct {
		GuestCpus    int
		IsSharedCPU  bool
		Architecture string
	}
	err := c.call(ctx, computeAPI, c.project+"/zones/"+zone+"/machineTypes/"+name, nil, &found)
	size := account.MachineType{Architectures: strings.Fields(specified(found.Architecture))}
	if !found.IsSharedCPU {
		size.CPUs = found.GuestCpus
	}
	return size, err
}

func (c *client) Image(ctx context.Context, id string) (account.Image, error) {
	var found struct {
		Architecture string
		DiskSizeGb   int `json:"diskSizeGb,string"`
		Deprecated   struct{ State string }
	}
	err := c.call(ctx, computeAPI, id[max(0, strings.Index(id, "projects/")):], nil, &found) // An import records a URL.
	retired := found.Deprecated.State == "OBSOLETE" || found.Deprecated.State == "DELETED"   // A DEPRECATED image still boots.
	return account.Image{Architecture: specified(found.Architecture), SizeGiB: found.DiskSizeGb, Retired: retired}, err
}

func specified(architecture string) string {
	if architecture == "ARCHITECTURE_UNSPECIFIED" {
		return ""
	}
	return architecture
}
