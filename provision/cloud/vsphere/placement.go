package vsphere

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"

	"github.com/vmware/govmomi"
	"github.com/vmware/govmomi/find"
	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"
)

// Placement chooses an ESXi host for each new control-plane and etcd VM, by host name. It is empty if DRS is fully
// automated: only then does vCenter act on the anti-affinity rules.
func Placement(ctx context.Context, c layout.Cluster, getenv func(string) string) (map[string]string, error) {
	if len(spreadGroups(c)) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	client, err := login(ctx, c.Spec, getenv)
	if err != nil {
		return nil, err
	}
	defer func() { _ = client.Logout(ctx) }()
	return place(ctx, client, c)
}

func isNew(c layout.Cluster, m layout.Machine) bool {
	return c.Seen.Machines[m.Name] == "" || m.Name == c.Replacing
}

// spreadGroups returns the groups of machines that must be kept apart and that gain a member.
func spreadGroups(c layout.Cluster) (groups [][]layout.Machine) {
	if v := c.Spec.Spec.Provider.VSphere; v.AllowSharedHosts || v.Cluster == "" {
		return nil
	}
	for _, role := range []inventory.Role{inventory.ControlPlane, inventory.Etcd} {
		group := slices.DeleteFunc(slices.Clone(c.Machines), func(m layout.Machine) bool { return m.Role != role })
		if len(group) > 1 && slices.ContainsFunc(group, func(m layout.Machine) bool { return isNew(c, m) }) {
			groups = append(groups, group)
		}
	}
	return groups
}

// place implements Placement, and notes what weakens the separation.
func place(ctx context.Context, client *govmomi.Client, c layout.Cluster) (map[string]string, error) {
	groups, name := spreadGroups(c), c.Spec.Spec.Provider.VSphere.Cluster
	if len(groups) == 0 {
		return nil, nil
	}
	hosts, automated, err := usableHosts(ctx, client, c)
	if err != nil {
		return nil, fmt.Errorf("cannot list the ESXi hosts of %s: %w", name, err)
	}
	if !automated {
		c.Note(fmt.Sprintf("DRS is not fully automated in %s, so anti-affinity rules have no effect; clusterctl places new control-plane and etcd VMs on separate ESXi hosts", name))
	}
	out := map[string]string{}
	for _, group := range groups {
		if len(hosts) < len(group) {
			c.Note(fmt.Sprintf("%d %s VMs must share the %d usable ESXi hosts of %s, so one host failure can cost etcd its quorum", len(group), group[0].Role, len(hosts), name))
		}
		if automated || len(hosts) == 0 {
			continue
		}
		load, err := hostsInUse(ctx, client, c, group)
		if err != nil {
			return nil, err
		}
		for _, m := range group {
			if isNew(c, m) {
				host := slices.MinFunc(hosts, func(a, b string) int { return cmp.Compare(load[a], load[b]) })
				out[m.Name] = host
				load[host]++
			}
		}
	}
	return out, nil
}

// hostsInUse counts the existing VMs of a group by ESXi host.
func hostsInUse(ctx context.Context, client *govmomi.Client, c layout.Cluster, group []layout.Machine) (map[string]int, error) {
	load := map[string]int{}
	for _, m := range group {
		if isNew(c, m) {
			continue
		}
		var vm mo.VirtualMachine
		found, err := object.NewSearchIndex(client.Client).FindByUuid(ctx, nil, c.Seen.Machines[m.Name], true, nil)
		if err == nil && found != nil {
			err = client.RetrieveOne(ctx, found.Reference(), []string{"runtime"}, &vm)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot find the ESXi host of %s: %w", m.Name, err)
		}
		if vm.Runtime.Host != nil {
			load[vm.Runtime.Host.Value]++
		}
	}
	return load, nil
}

// usableHosts returns the IDs of the cluster's ESXi hosts that can run a new VM, and whether DRS is fully automated.
func usableHosts(ctx context.Context, client *govmomi.Client, c layout.Cluster) (ids []string, automated bool, err error) {
	v, finder := c.Spec.Spec.Provider.VSphere, find.NewFinder(client.Client)
	datacenter, err := finder.Datacenter(ctx, v.Datacenter)
	if err != nil {
		return nil, false, err
	}
	found, err := finder.SetDatacenter(datacenter).ClusterComputeResource(ctx, v.Cluster)
	if err != nil {
		return nil, false, err
	}
	var cluster mo.ClusterComputeResource
	if err := client.RetrieveOne(ctx, found.Reference(), []string{"host", "configurationEx"}, &cluster); err != nil {
		return nil, false, err
	}
	if config, ok := cluster.ConfigurationEx.(*types.ClusterConfigInfoEx); ok {
		drs := config.DrsConfig
		automated = drs.Enabled != nil && *drs.Enabled && drs.DefaultVmBehavior == types.DrsBehaviorFullyAutomated
	}
	var datastore *object.Datastore
	if v.Datastore != "" {
		datastore, _ = finder.Datastore(ctx, v.Datastore) // preflight reports a missing datastore
	}
	for _, ref := range cluster.Host {
		var host mo.HostSystem
		if err := client.RetrieveOne(ctx, ref, []string{"runtime", "datastore"}, &host); err != nil {
			return nil, false, err
		}
		connected := host.Runtime.ConnectionState == types.HostSystemConnectionStateConnected && !host.Runtime.InMaintenanceMode
		if connected && (datastore == nil || slices.Contains(host.Datastore, datastore.Reference())) {
			ids = append(ids, ref.Value)
		}
	}
	slices.Sort(ids)
	return ids, automated, nil
}
