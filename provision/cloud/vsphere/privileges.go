package vsphere

// The privileges that the provider needs, by the object that they must be granted on (vSphere Web Services API,
// "Required Privileges" of each method).
const (
	readStorageProfiles = "StorageProfile.View"          // on the vCenter
	assignNetwork       = "Network.Assign"               // on the network
	assignToPool        = "Resource.AssignVMToPool"      // on the resource pool
	applyRecommendation = "Resource.ApplyRecommendation" // on a datastore cluster
	editCluster         = "Host.Inventory.EditCluster"   // on the cluster, for anti-affinity rules

	deployTemplate = "VirtualMachine.Provisioning.DeployTemplate" // on a template
	cloneMachine   = "VirtualMachine.Provisioning.Clone"          // on a virtual machine that serves as one
)

func datastorePrivileges() []string {
	return []string{"Datastore.AllocateSpace", "Datastore.Browse", "Datastore.FileManagement"}
}

// folderPrivileges are inherited by the cluster's folder and its virtual machines.
func folderPrivileges() []string {
	out := []string{"Folder.Create", "Folder.Delete"}
	for _, name := range []string{
		"Config.AddNewDisk", "Config.AddRemoveDevice", "Config.AdvancedConfig", "Config.Annotation", "Config.CPUCount", "Config.DiskExtend",
		"Config.EditDevice", "Config.Memory", "Config.Resource", "Config.Settings", "Config.SwapPlacement",
		"Interact.PowerOff", "Interact.PowerOn", "Inventory.CreateFromExisting", "Inventory.Delete",
	} {
		out = append(out, "VirtualMachine."+name)
	}
	return out
}

// removeDisk, on the folder, detaches volumes from a VM that is being deleted.
const removeDisk = "VirtualMachine.Config.RemoveDisk"

// cdromPrivileges, on the folder, configure the CD-ROM drive of a template with the ISO vApp transport.
func cdromPrivileges() []string {
	return []string{"VirtualMachine.Interact.DeviceConnection", "VirtualMachine.Interact.SetCDMedia"}
}
