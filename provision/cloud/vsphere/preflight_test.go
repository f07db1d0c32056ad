package vsphere

import (
	"crypto/tls"
	"net/url"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/cloud/layout"

	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"
)

// restricted denies privileges. The simulator's own manager grants all of them.
type restricted struct {
	*simulator.AuthorizationManager
	denied []string
}

func (r *restricted) HasPrivilegeOnEntities(req *types.HasPrivilegeOnEntities) soap.HasFault {
	var granted []types.PrivilegeAvailability
	for _, id := range req.PrivId {
		granted = append(granted, types.PrivilegeAvailability{PrivId: id, IsGranted: !slices.Contains(r.denied, id)})
	}
	return &methods.HasPrivilegeOnEntitiesBody{Res: &types.HasPrivilegeOnEntitiesResponse{Returnval: []types.EntityPrivilege{{Entity: req.Entity[0], PrivAvailability: granted}}}}
}

// simulated starts govmomi's vCenter simulator, and returns the example cluster with the simulator's inventory.
func simulated(t *testing.T) (*simulator.Model, *simulator.Server, layout.Cluster) {
	t.Helper()
	model := simulator.VPX()
	t.Cleanup(model.Remove)
	if err := model.Create(); err != nil {
		t.Fatal(err)
	}
	model.Service.TLS, model.Service.Listen = new(tls.Config), &url.URL{User: url.UserPassword("test", "test")}
	server := model.Service.NewServer()
	t.Cleanup(server.Close)
	c := load(t, "", "")
	v := c.Spec.Spec.Provider.VSphere
	v.Server, v.AllowUnverifiedTLS, v.Datacenter, v.Cluster, v.Folder = server.URL.Host, true, "DC0", "DC0_C0", ""
	v.Datastore, v.Network, v.Template = "LocalDS_0", "DC0_DVPG0", "DC0_C0_RP0_VM0"
	c.Spec.Spec.Addons.CloudStorage.Credentials.Username = "test"
	templateOf(model, c).Config.Version = "vmx-15"
	drsOf(model).DefaultVmBehavior = types.DrsBehaviorFullyAutomated
	return model, server, c
}

func drsOf(model *simulator.Model) *types.ClusterDrsConfigInfo {
	return &model.Map().Any("ClusterComputeResource").(*simulator.ClusterComputeResource).ConfigurationEx.(*types.ClusterConfigInfoEx).DrsConfig
}

func credentials(string) string { return "test" }

func templateOf(model *simulator.Model, c layout.Cluster) *simulator.VirtualMachine {
	all := model.Map().All("VirtualMachine")
	i := slices.IndexFunc(all, func(e mo.Entity) bool { return e.Entity().Name == c.Spec.Spec.Provider.VSphere.Template })
	return all[i].(*simulator.VirtualMachine)
}

func TestPreflight(t *testing.T) {
	model, _, c := simulated(t)
	v, template, store := c.Spec.Spec.Provider.VSphere, templateOf(model, c), model.Map().Any("Datastore").(*simulator.Datastore)
	authorization := &restricted{AuthorizationManager: model.Map().Get(*model.ServiceContent.AuthorizationManager).(*simulator.AuthorizationManager)}
	model.Map().Put(authorization)
	expect := func(want ...string) {
		t.Helper()
		c.Notes = new([]string)
		problems, err := Preflight(t.Context(), c, func(string) string { return "test" })
		if got := append(problems, *c.Notes...); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("error %v, got\n%s\nwant\n%s", err, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
	template.Config.Tools, store.Summary.FreeSpace = &types.ToolsConfigInfo{ToolsVersion: 12352}, 1000*gib
	expect()
	if _, err := Preflight(t.Context(), c, func(string) string { return "wrong" }); err == nil || strings.Contains(err.Error(), "wrong") {
		t.Errorf("wrong password: %v", err)
	}

	c.PlanOnly, authorization.denied = true, []string{"StorageProfile.View"}
	expect(`StorageProfile.View on the server, which "up" requires`)
	c.PlanOnly = false

	template.Config.Tools, store.Summary.FreeSpace = nil, 10*gib
	template.Config.VAppConfig = &types.VmConfigInfo{OvfEnvironmentTransport: []string{"iso"}}
	object.VirtualDeviceList(template.Config.Hardware.Device).SelectByType((*types.VirtualDisk)(nil))[0].(*types.VirtualDisk).CapacityInKB = 60 << 20
	authorization.denied, v.Network = []string{"StorageProfile.View", "VirtualMachine.Config.SwapPlacement"}, "missing"
	const network, disk = "vsphere.network: network 'missing' not found", "vsphere.controlPlane.rootDisk.sizeGiB: must be at least 60"
	const vApp = "; disable the vApp options of the template, or list \"VMware\" first in cloud-init's datasource_list"
	expect("server: the vCenter user lacks the privileges StorageProfile.View", "folder: the vCenter user lacks the privileges VirtualMachine.Config.SwapPlacement", network,
		"; install open-vm-tools in the template; if the tools are installed but the template has never been booted, set skipChecks: [guest-tools]", disk, "datastore: has 10 GiB free", vApp)

	v.SkipChecks = []string{"guest-tools", "datastore-space", "privileges"}
	c.Seen = layout.Seen{Images: map[string]string{v.Template: template.Config.Uuid}, Machines: map[string]string{}}
	expect(network, disk, vApp)
	c.Seen.Images[v.Template] = "deleted"
	expect(network, "no longer exists")
	for _, m := range c.Machines {
		c.Seen.Machines[m.Name] = "exists"
	}
	expect()

	c.Replacing, v.SkipChecks = c.Machines[0].Name, []string{"privileges"}
	expect(network, "no longer exists", "datastore: has 10 GiB free")
	c.Seen.Machines[c.Replacing], template.Summary.Storage.Committed = template.Config.Uuid, 100*gib
	expect(network, "no longer exists")
}
