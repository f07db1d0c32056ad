package vsphere

import (
	"os"
	"strings"
	"testing"

	"clusterctl/provision/cloud/cloudtest"
)

// TestPrivilegesAreWhatTheProgramNeeds: docs/vsphere-privileges.txt is for whoever runs clusterctl. They are those
// of the methods that the provider calls for a type (vSphere Web Services API, required privileges).
func TestPrivilegesAreWhatTheProgramNeeds(t *testing.T) {
	text, err := os.ReadFile("../../../docs/vsphere-privileges.txt")
	if err != nil {
		t.Fatal(err)
	}
	cloudtest.Permissions(t, strings.Fields(string(text)), Types(), map[string][]string{
		folderType: {"Folder.Create", "Folder.Delete"},
		ruleType:   {"Host.Inventory.EditCluster"},
		MachineType: {
			"Datastore.AllocateSpace", "Datastore.Browse", "Datastore.FileManagement", "Network.Assign", "Resource.ApplyRecommendation", "Resource.AssignVMToPool",
			"VirtualMachine.Config.AddNewDisk", "VirtualMachine.Config.AddRemoveDevice", "VirtualMachine.Config.AdvancedConfig", "VirtualMachine.Config.Annotation",
			"VirtualMachine.Config.CPUCount", "VirtualMachine.Config.DiskExtend", "VirtualMachine.Config.EditDevice", "VirtualMachine.Config.Memory",
			"VirtualMachine.Config.Resource", "VirtualMachine.Config.Settings", "VirtualMachine.Config.SwapPlacement", "StorageProfile.View",
			"VirtualMachine.Interact.PowerOff", "VirtualMachine.Interact.PowerOn",
			"VirtualMachine.Inventory.CreateFromExisting", "VirtualMachine.Inventory.Delete",
			"VirtualMachine.Provisioning.Clone", "VirtualMachine.Provisioning.DeployTemplate",
		},
	})
}
