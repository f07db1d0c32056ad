package gcp

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"clusterctl/provision/cloud/account"
	"clusterctl/provision/remedy"
)

// orgPolicy is the effective policy for one constraint. Its zero value allows everything.
type orgPolicy struct {
	BooleanPolicy struct{ Enforced bool }
	ListPolicy    struct {
		AllValues                   string
		AllowedValues, DeniedValues []string
	}
}

// denies reports whether a list constraint certainly denies a value. The API does not expand the entries for folders and
// groups of values, so one of these may allow any value.
func (p orgPolicy) denies(value string) bool {
	list := p.ListPolicy
	is := func(entry string) bool { return strings.TrimPrefix(entry, "is:") == value }
	mayAllow := func(entry string) bool {
		return is(entry) || strings.HasPrefix(entry, "under:") || strings.HasPrefix(entry, "in:")
	}
	return list.AllValues == "DENY" || slices.ContainsFunc(list.DeniedValues, is) || len(list.AllowedValues) > 0 && !slices.ContainsFunc(list.AllowedValues, mayAllow)
}

// constraint is an organization policy that can forbid an instance.
type constraint struct {
	name    string
	forbids func(p orgPolicy, instance account.Resource) bool
	what    string
	steps   remedy.Steps
}

func (c *client) constraints() []constraint {
	return []constraint{{
		name: "compute.requireOsLogin", what: "the SSH key with which clusterctl logs in",
		forbids: func(p orgPolicy, _ account.Resource) bool { return p.BooleanPolicy.Enforced },
		steps:   remedy.Do("exempt the project from the policy"),
	}, {
		name: "compute.vmExternalIpAccess", what: "the external address of the bastion or of a host",
		forbids: func(p orgPolicy, r account.Resource) bool {
			return r.Has("networkInterfaces[0].accessConfigs[0].natIp") && p.denies(c.project+"/zones/"+r.Text("zone")+"/instances/"+r.Text("name"))
		},
		steps: remedy.Do("allow these instances, or set access.ssh: private"),
	}, {
		name: "compute.trustedImageProjects", what: "the project of the image",
		forbids: func(p orgPolicy, r account.Resource) bool {
			_, path, found := strings.Cut(r.Text("bootDisk.initializeParams.image"), "projects/")
			project, _, _ := strings.Cut(path, "/")
			return found && p.denies("projects/"+project)
		},
		steps: remedy.Do("name an image of a trusted project in the spec"),
	}}
}

// checkOrgPolicies reports the policies that forbid an instance of the plan.
func (c *client) checkOrgPolicies(ctx context.Context, created []account.Resource, report *account.Report) error {
	instances := slices.DeleteFunc(slices.Clone(created), func(r account.Resource) bool { return r.Type != MachineType })
	if len(instances) == 0 {
		return nil
	}
	for _, rule := range c.constraints() {
		body, err := json.Marshal(map[string]string{"constraint": "constraints/" + rule.name})
		if err != nil {
			return err
		}
		var policy orgPolicy
		if err := c.call(ctx, resourceManagerAPI, c.project+":getEffectiveOrgPolicy", body, &policy); err != nil {
			return err
		}
		if slices.ContainsFunc(instances, func(r account.Resource) bool { return rule.forbids(policy, r) }) {
			report.Forbidden(rule.name, rule.what, rule.steps)
		}
	}
	return nil
}
