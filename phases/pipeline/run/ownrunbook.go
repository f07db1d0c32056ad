package run

import (
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// This file has the defaults for a runbook that does not apply the spec. Such a runbook neither installs nor cleans a host.

// withRunbookDefaults leaves the spec's removals and upgrades pending, unless the intent says how to treat them.
func (i Intent) withRunbookDefaults() Intent {
	if i.Runbook != nil && !i.Primary && !i.Wholesale && !i.Diagnostic && i.Deferral == nil {
		i.Deferral, i.besideSpec = &cluster.Deferral{}, true
	}
	return i
}

// wants returns the resources to observe. The survey queries the API only if it sees an API server run.
func (r *Run) wants(c *cluster.Model) ([]resource.Resource, error) {
	wants, err := engine.Wants(c, r.Env.Runbook)
	if !r.Intent.besideSpec {
		return wants, err
	}
	var servers []resource.Resource
	for _, h := range c.Inventory.ControlPlanes() {
		servers = append(servers, resource.Unit{Host: h.Name, Name: "kube-apiserver.service"})
	}
	for _, h := range c.Inventory.Members() {
		servers = append(servers, resource.Unit{Host: h.Name, Name: etcdUnit})
	}
	return slices.Concat(servers, wants), err
}

// refuseNewHosts keeps the run from recording a host that it does not install.
func (r *Run) refuseNewHosts() {
	if !r.Intent.besideSpec {
		return
	}
	c := r.Model()
	for _, h := range c.Inventory.Hosts {
		if _, known := c.Before.Get(h.Name); !known {
			r.Refusals = append(r.Refusals, finding.RefusalWith(h.Name, "the host is in the spec, but not in the cluster", remedy.Up(remedy.Do("add it first"), c.Spec.Path)))
		}
	}
}
