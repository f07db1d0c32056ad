package vsphere

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/cloudtest"
	"clusterctl/provision/cloud/layout"

	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/types"
)

// findings returns the problems and notes of the preflight checks.
func findings(t *testing.T, c layout.Cluster) string {
	t.Helper()
	c.Notes = new([]string)
	problems, err := Preflight(t.Context(), c, credentials)
	must(t, err)
	return strings.Join(append(problems, *c.Notes...), "\n")
}

func TestPreflightReportsTemplateDevices(t *testing.T) {
	model, _, c := simulated(t)
	manager := model.Map().Get(*model.ServiceContent.AuthorizationManager).(*simulator.AuthorizationManager)
	model.Map().Put(&restricted{AuthorizationManager: manager, denied: append(cdromPrivileges(), removeDisk)})
	if got := findings(t, c); strings.Contains(got, "lacks the privileges") || !strings.Contains(got, "cannot delete a VM that has volumes attached") {
		t.Errorf("with the role of earlier releases:\n%s", got)
	}
	config := templateOf(model, c).Config
	config.Version = "vmx-13"
	nvme := &types.VirtualNVMEController{}
	nvme.Key = 31000
	config.Hardware.Device = append(config.Hardware.Device, nvme, &types.VirtualTPM{})
	object.VirtualDeviceList(config.Hardware.Device).SelectByType((*types.VirtualDisk)(nil))[0].GetVirtualDevice().ControllerKey = nvme.Key
	config.VAppConfig = &types.VmConfigInfo{OvfEnvironmentTransport: []string{"iso"}}
	got := findings(t, c)
	for _, want := range []string{"; attach the disk to a VMware Paravirtual controller", "has a virtual TPM", "requires vmx-15", "VirtualMachine.Interact.SetCDMedia"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}

func TestSecureBootFollowsTheTemplateInNewClusters(t *testing.T) {
	for _, existing := range []map[string]map[string]any{nil, {"old": {"efiSecureBootEnabled": false}}} {
		c := load(t, "", "")
		c.Seen.Inputs = map[string]map[string]map[string]any{MachineType: existing}
		vm := cloudtest.Run(t, Program(c), func(token string, args map[string]any) map[string]any {
			out := vcenter(token, args)
			out["efiSecureBootEnabled"] = true
			return out
		}).Find(t, MachineType, "vsphere-cp-1")
		if (vm.Inputs["efiSecureBootEnabled"] == true) != (existing == nil) || !slices.Contains(vm.Ignored, "efiSecureBootEnabled") {
			t.Errorf("with the VMs %v: Secure Boot is %v", existing, vm.Inputs["efiSecureBootEnabled"])
		}
	}
}

func TestPlacementSeparatesControlPlanesWithoutDRS(t *testing.T) {
	model, _, c := simulated(t)
	placed := func() map[string]string {
		t.Helper()
		got, err := Placement(t.Context(), c, credentials)
		must(t, err)
		return got
	}
	if got := placed(); len(got) > 0 {
		t.Errorf("with DRS: %v", got)
	}
	drsOf(model).DefaultVmBehavior = types.DrsBehaviorManual
	c.Placement = placed()
	if hosts := slices.Compact(slices.Sorted(maps.Values(c.Placement))); len(hosts) != 3 || !strings.Contains(findings(t, c), "DRS is not fully automated") {
		t.Errorf("without DRS: %v", c.Placement)
	}

	peer := templateOf(model, c)
	c.Seen.Machines = map[string]string{"vsphere-cp-2": peer.Config.Uuid}
	if got := placed(); len(got) != 2 || got["vsphere-cp-1"] == got["vsphere-cp-3"] || slices.Contains(slices.Collect(maps.Values(got)), peer.Runtime.Host.Value) {
		t.Errorf("with a peer on %s: %v", peer.Runtime.Host.Value, got)
	}
	model.Map().Get(*peer.Runtime.Host).(*simulator.HostSystem).Runtime.InMaintenanceMode = true
	if got := findings(t, c); !strings.Contains(got, "3 control-plane VMs must share the 2 usable ESXi hosts") {
		t.Errorf("with a host in maintenance:\n%s", got)
	}

	example := load(t, "", "")
	example.Placement = c.Placement
	if vm := run(t, example).Find(t, MachineType, "vsphere-cp-3"); vm.Inputs["hostSystemId"] != c.Placement["vsphere-cp-3"] || !slices.Contains(vm.Ignored, "hostSystemId") {
		t.Errorf("the VM is created on %v", vm.Inputs["hostSystemId"])
	}
}
