package vsphere

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/vmware/govmomi"
	"github.com/vmware/govmomi/find"
	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const (
	preflightTimeout = 2 * time.Minute
	gib              = 1 << 30
)

// preflight collects the problems that would keep vCenter from creating machines.
type preflight struct {
	c        layout.Cluster
	v        *spec.VSphere
	machines []layout.Machine // to be created
	client   *govmomi.Client
	finder   *find.Finder
	folder   *object.Folder // parent of the cluster's folder; nil if it was not found
	session  string
	problems []string

	pool   string           // whose settings v has; empty for the provider's
	needed map[string]int64 // bytes, by datastore
}

// Preflight checks vCenter if machines must be created, and returns every problem with its spec field. It changes
// nothing. An error means that the checks could not run.
func Preflight(ctx context.Context, c layout.Cluster, getenv func(string) string) ([]string, error) {
	p := &preflight{c: c, v: c.Spec.Spec.Provider.VSphere, needed: map[string]int64{}}
	p.machines = slices.DeleteFunc(slices.Clone(c.Machines), func(m layout.Machine) bool { return c.Seen.Machines[m.Name] != "" && m.Name != c.Replacing })
	if len(p.machines) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	var err error
	if p.client, err = login(ctx, c.Spec, getenv); err != nil {
		return nil, err
	}
	defer func() { _ = p.client.Logout(ctx) }()
	session, err := p.client.SessionManager.UserSession(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot get the vCenter login session from %s: %w", p.v.Server, err)
	}
	if session != nil {
		p.session = session.Key
	}
	p.run(ctx)
	p.checkStorageDriver(ctx, getenv)
	return p.problems, ctx.Err()
}

func (p *preflight) run(ctx context.Context) {
	p.require(ctx, "server", p.client.ServiceContent.RootFolder, readStorageProfiles)
	p.finder = find.NewFinder(p.client.Client)
	datacenter, err := p.finder.Datacenter(ctx, p.v.Datacenter)
	if !p.ok("datacenter", err) {
		return
	}
	p.finder.SetDatacenter(datacenter)
	if folder, err := p.finder.Folder(ctx, path.Join(datacenter.InventoryPath, "vm", p.v.Folder)); p.ok("folder", err) {
		p.folder = folder
		p.require(ctx, "folder", folder, folderPrivileges()...)
		if missing := p.lacks(ctx, "folder", folder, removeDisk); len(missing) > 0 {
			p.c.Note("the vCenter user lacks the privilege " + removeDisk + ", so it cannot delete a VM that has volumes attached")
		}
	}
	shared, groups := p.v, map[string][]layout.Machine{}
	for _, m := range p.machines {
		if !ownPlacement(shared.Pool(m.Pool)) {
			groups[""] = append(groups[""], m)
			continue
		}
		groups[m.Pool] = append(groups[m.Pool], m)
	}
	for _, pool := range slices.Sorted(maps.Keys(groups)) {
		p.pool, p.v, p.machines = pool, shared.ForPool(pool), groups[pool]
		p.checkPlacement(ctx)
	}
}

// checkPlacement checks the vCenter objects that the current group of machines shares.
func (p *preflight) checkPlacement(ctx context.Context) {
	cluster := p.checkCompute(ctx)
	p.checkNetwork(ctx, cluster)
	if cluster != nil {
		_, err := place(ctx, p.client, p.c)
		p.ok("cluster", err)
	}
	p.checkStorage(ctx, p.checkTemplate(ctx))
}

func (p *preflight) add(field, text string) {
	if line := "spec.provider.vsphere." + poolField(p.v, p.pool, field) + ": " + text; !slices.Contains(p.problems, line) {
		p.problems = append(p.problems, line)
	}
}

func (p *preflight) ok(field string, err error) bool {
	if err != nil {
		p.add(field, err.Error())
	}
	return err == nil
}

func (p *preflight) skips(check string) bool { return p.c.Spec.Skips(check, "") }

// require checks the user's privileges on an object.
func (p *preflight) require(ctx context.Context, field string, on mo.Reference, privileges ...string) {
	switch missing := strings.Join(p.lacks(ctx, field, on, privileges...), ", "); {
	case missing == "":
	case p.c.PlanOnly:
		p.c.Note(fmt.Sprintf(`the vCenter user lacks the privileges %s on the %s, which "up" requires`, missing, field))
	default:
		p.add(field, "the vCenter user lacks the privileges "+missing)
	}
}

// lacks returns those of the privileges that the user does not have on an object.
func (p *preflight) lacks(ctx context.Context, field string, on mo.Reference, privileges ...string) (missing []string) {
	if p.skips("privileges") {
		return nil
	}
	response, err := methods.HasPrivilegeOnEntities(ctx, p.client, &types.HasPrivilegeOnEntities{
		This: *p.client.ServiceContent.AuthorizationManager, Entity: []types.ManagedObjectReference{on.Reference()}, SessionId: p.session, PrivId: privileges,
	})
	if !p.ok(field, err) {
		return nil
	}
	for _, entity := range response.Returnval {
		for _, privilege := range entity.PrivAvailability {
			if !privilege.IsGranted {
				missing = append(missing, privilege.PrivId)
			}
		}
	}
	return missing
}

// checkCompute returns the cluster, or nil if the spec names none or it cannot be read.
func (p *preflight) checkCompute(ctx context.Context) *mo.ClusterComputeResource {
	if p.v.ResourcePool != "" {
		if pool, err := p.finder.ResourcePool(ctx, p.v.ResourcePool); p.ok("resourcePool", err) {
			p.require(ctx, "resourcePool", pool, assignToPool)
		}
	}
	if p.v.Cluster == "" {
		return nil
	}
	var cluster mo.ClusterComputeResource
	found, err := p.finder.ClusterComputeResource(ctx, p.v.Cluster)
	if !p.ok("cluster", err) || !p.ok("cluster", p.client.RetrieveOne(ctx, found.Reference(), []string{"network"}, &cluster)) {
		return nil
	}
	if p.v.ResourcePool == "" {
		p.require(ctx, "cluster", found, assignToPool)
	}
	if s := p.c.Spec.Spec; !p.v.AllowSharedHosts && max(s.ControlPlane.Replicas, s.Etcd.Replicas) > 1 {
		p.require(ctx, "cluster", found, editCluster)
	}
	return &cluster
}

func (p *preflight) checkNetwork(ctx context.Context, cluster *mo.ClusterComputeResource) {
	networks, err := p.finder.NetworkList(ctx, p.v.Network)
	if !p.ok("network", err) {
		return
	}
	for _, network := range networks {
		if cluster == nil || slices.Contains(cluster.Network, network.Reference()) {
			p.require(ctx, "network", network, assignNetwork)
			return
		}
	}
	p.add("network", fmt.Sprintf("%s is not connected to vSphere cluster %s", p.v.Network, p.v.Cluster))
}

// findTemplate returns the template that is cloned: the one that the state records, or else the one in the spec.
func (p *preflight) findTemplate(ctx context.Context) (mo.Reference, error) {
	uuid := p.c.Seen.Images[p.v.Template]
	if uuid == "" {
		return p.finder.VirtualMachine(ctx, p.v.Template)
	}
	found, err := object.NewSearchIndex(p.client.Client).FindByUuid(ctx, nil, uuid, true, nil)
	if err == nil && found == nil {
		err = fmt.Errorf("the template %s that the cluster was created from (UUID %s) no longer exists", p.v.Template, uuid)
	}
	return found, err
}

// checkTemplate returns the bytes that the template occupies.
func (p *preflight) checkTemplate(ctx context.Context) int64 {
	var vm mo.VirtualMachine
	found, err := p.findTemplate(ctx)
	if !p.ok("template", err) || !p.ok("template", p.client.RetrieveOne(ctx, found.Reference(), []string{"config", "summary"}, &vm)) {
		return 0
	}
	if vm.Config == nil {
		p.add("template", p.v.Template+" is inaccessible")
		return 0
	}
	privilege := cloneMachine
	if vm.Config.Template {
		privilege = deployTemplate
	}
	p.require(ctx, "template", found, privilege)
	proven := len(p.c.Seen.Machines) > 0 && p.c.Seen.Images[p.v.Template] != ""
	if (vm.Config.Tools == nil || vm.Config.Tools.ToolsVersion == 0) && !proven && !p.skips("guest-tools") {
		p.add("template", fmt.Sprintf("vCenter reports no VMware Tools in %s; %s", p.v.Template,
			remedy.Do("install open-vm-tools in the template").Then("if the tools are installed but the template has never been booted, set skipChecks: [guest-tools]")))
	}
	if app := vm.Config.VAppConfig; app != nil && len(app.GetVmConfigInfo().OvfEnvironmentTransport) > 0 {
		p.c.Note(fmt.Sprintf("template %s has vApp options, which can make cloud-init ignore clusterctl's settings on new VMs; %s", p.v.Template,
			remedy.Do("disable the vApp options of the template, or list \"VMware\" first in cloud-init's datasource_list")))
		if p.folder != nil && slices.Equal(app.GetVmConfigInfo().OvfEnvironmentTransport, []string{"iso"}) {
			p.require(ctx, "folder", p.folder, cdromPrivileges()...)
		}
	}
	devices := object.VirtualDeviceList(vm.Config.Hardware.Device)
	if len(devices.SelectByType((*types.VirtualTPM)(nil))) > 0 {
		p.c.Note(fmt.Sprintf("template %s has a virtual TPM, which new VMs do not keep", p.v.Template))
	}
	p.checkDisks(devices)
	if version, _ := types.ParseHardwareVersion(vm.Config.Version); version < types.VMX15 && p.c.Spec.UsesCloudStorage() {
		p.add("template", fmt.Sprintf("%s has the hardware version %s, but the CSI driver requires vmx-15 or later", p.v.Template, vm.Config.Version))
	}
	if vm.Summary.Storage == nil {
		return 0
	}
	return vm.Summary.Storage.Committed
}

func (p *preflight) checkDisks(devices object.VirtualDeviceList) {
	disks := devices.SelectByType((*types.VirtualDisk)(nil))
	if len(disks) != 1 {
		p.add("template", fmt.Sprintf("%s must have exactly one disk but has %d", p.v.Template, len(disks)))
		return
	}
	if _, scsi := devices.FindByKey(disks[0].GetVirtualDevice().ControllerKey).(types.BaseVirtualSCSIController); !scsi {
		p.add("template", fmt.Sprintf("the disk of %s is not on a SCSI controller; %s", p.v.Template, remedy.Do("attach the disk to a VMware Paravirtual controller")))
	}
	need := (disks[0].(*types.VirtualDisk).CapacityInKB*1024 + gib - 1) / gib
	for _, m := range p.machines {
		field := layout.ByRole(m.Role, "controlPlane", "etcd", "workers")
		if i := slices.IndexFunc(p.v.Pools, func(pool spec.VSpherePool) bool { return pool.Name == m.Pool }); i >= 0 {
			field = fmt.Sprintf("pools[%d]", i)
		}
		if have := machineSize(p.v, m).RootDisk.SizeGiB; int64(have) < need {
			p.add(field+".rootDisk.sizeGiB", fmt.Sprintf("must be at least %d (the size of the template's disk), got %d", need, have))
		}
	}
}

// checkStorage requires space for what is allocated immediately: the template's data, the swap file and the thick etcd
// disk. Thin root disks grow later.
func (p *preflight) checkStorage(ctx context.Context, template int64) {
	need := p.needed[p.v.Datastore]
	for _, m := range p.machines {
		if m.Name == p.c.Replacing {
			need -= p.reclaimed(ctx)
		}
		size := machineSize(p.v, m)
		need += template + int64(size.MemoryGiB+size.EtcdDisk.SizeGiB)*gib
	}
	p.needed[p.v.Datastore] = need
	field, free, err := p.freeSpace(ctx)
	if p.ok(field, err) && free < need && !p.skips("datastore-space") {
		p.add(field, fmt.Sprintf("has %d GiB free, but the new machines need %d GiB", free/gib, (need+gib-1)/gib))
	}
}

// reclaimed returns the bytes that the machine being replaced occupies, or 0 if vCenter does not report them.
func (p *preflight) reclaimed(ctx context.Context) int64 {
	uuid := p.c.Seen.Machines[p.c.Replacing]
	if uuid == "" {
		return 0
	}
	var vm mo.VirtualMachine
	found, err := object.NewSearchIndex(p.client.Client).FindByUuid(ctx, nil, uuid, true, nil)
	if err != nil || found == nil || p.client.RetrieveOne(ctx, found.Reference(), []string{"summary"}, &vm) != nil || vm.Summary.Storage == nil {
		return 0
	}
	return vm.Summary.Storage.Committed
}

// freeSpace also checks the privileges on the datastore or datastore cluster.
func (p *preflight) freeSpace(ctx context.Context) (field string, free int64, err error) {
	if p.v.Datastore != "" {
		var store mo.Datastore
		found, err := p.finder.Datastore(ctx, p.v.Datastore)
		if err == nil {
			p.require(ctx, "datastore", found, datastorePrivileges()...)
			err = p.client.RetrieveOne(ctx, found.Reference(), []string{"summary"}, &store)
		}
		return "datastore", store.Summary.FreeSpace, err
	}
	var pod mo.StoragePod
	found, err := p.finder.DatastoreCluster(ctx, p.v.DatastoreCluster)
	if err == nil {
		p.require(ctx, "datastoreCluster", found, append(datastorePrivileges(), applyRecommendation)...)
		err = p.client.RetrieveOne(ctx, found.Reference(), []string{"summary"}, &pod)
	}
	if pod.Summary != nil {
		free = pod.Summary.FreeSpace
	}
	return "datastoreCluster", free, err
}
