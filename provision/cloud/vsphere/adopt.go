package vsphere

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/provision/cloud/ask"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// annotation marks a VM as a host of a cluster. The host's address follows it. Backup tools may add more text.
func annotation(cluster string, m layout.Machine) string {
	return fmt.Sprintf("clusterctl: %s of %s at ", m.Role, cluster)
}

var annotatedAddress = regexp.MustCompile(`clusterctl: \S+ of \S+ at (\d+\.\d+\.\d+\.\d+)`)

// inventoryPath is the path of a host's VM, by which the provider imports it.
func inventoryPath(c layout.Cluster, host string) string {
	v := c.Spec.Spec.Provider.VSphere
	return path.Join("/", v.Datacenter, "vm", v.Folder, c.Spec.Metadata.Name, host)
}

// lookForMachines finds VMs that have the name of a host but are not in the state. It adopts those with the cluster's
// annotation, and refuses to continue if there are others.
func (b *builder) lookForMachines() error {
	var strangers, foreign []string
	for _, m := range b.c.Machines {
		if b.c.Seen.Machines[m.Name] != "" || slices.Contains(b.c.Unfinished, m.Name) {
			continue
		}
		var vm struct {
			ID         string `pulumi:"id"`
			Annotation string `pulumi:"annotation"`
		}
		err := b.Find(function("getVirtualMachine"), m.Name, map[string]any{"name": m.Name, "datacenterId": b.datacenter, "folder": b.folderPath()}, &vm)
		place := inventoryPath(b.c, m.Name)
		switch {
		case err != nil && !errors.Is(err, ask.ErrAbsent):
			return fmt.Errorf("cannot look up virtual machine %s in vCenter: %w", m.Name, err)
		case err != nil || vm.ID == "":
		case !b.c.Seen.Founded:
			strangers = append(strangers, place)
		case !strings.Contains(vm.Annotation, annotation(b.name, m)):
			foreign = append(foreign, place)
		default:
			b.Adopt[MachineType+" "+m.Name] = place
		}
	}
	if len(foreign) > 0 {
		return remedy.With(remedy.Refuse("cannot adopt virtual machines that lack the annotation of cluster %s: %s", b.name, strings.Join(foreign, ", ")),
			remedy.Do("delete each VM that is an incomplete clone, and move the others out of the cluster's folder"))
	}
	if len(strangers) > 0 {
		return &layout.StrangersError{Cloud: "the vCenter", Cluster: b.name, Mark: "with the cluster's host names", IDs: strangers}
	}
	return nil
}

// Differences compares a VM's disk sizes and address with the spec. The provider does not see changes to them.
func Differences(c layout.Cluster, m layout.Machine, inputs map[string]any) (out []layout.Difference) {
	compare := func(field, have, want string) {
		if have != want {
			out = append(out, layout.Difference{Field: field, Have: have, Want: want})
		}
	}
	size := machineSize(c.Spec.Spec.Provider.VSphere, m)
	compare("rootDisk.sizeGiB", diskSize(inputs, 0), strconv.Itoa(size.RootDisk.SizeGiB))
	if m.MayHoldEtcd() {
		compare("etcdDisk.sizeGiB", diskSize(inputs, 1), strconv.Itoa(size.EtcdDisk.SizeGiB))
	}
	if address := Address(inputs); address != "" {
		compare("address", address, m.Address.String())
	}
	return out
}

// disksOf returns the disks in a VM's inputs or outputs.
func disksOf(properties map[string]any) (out []map[string]any) {
	list, _ := properties["disks"].([]any)
	for _, item := range list {
		if disk, ok := item.(map[string]any); ok {
			out = append(out, disk)
		}
	}
	return out
}

// atUnit reports whether a disk is at a SCSI unit number. An import omits default values.
func atUnit(disk map[string]any, unit float64) bool {
	have, _ := disk["unitNumber"].(float64)
	return have == unit && (disk["controllerType"] == nil || disk["controllerType"] == "scsi")
}

func diskSize(inputs map[string]any, unit float64) string {
	for _, disk := range disksOf(inputs) {
		if atUnit(disk, unit) {
			return fmt.Sprint(disk["size"])
		}
	}
	return "none"
}

// KeepVolumes marks every disk of a VM except its root, etcd and data disks, so that the provider detaches it before it
// deletes the VM. It reports whether it changed the outputs.
func KeepVolumes(outputs map[string]any) (changed bool) {
	note, _ := outputs["annotation"].(string)
	worker := strings.Contains(note, fmt.Sprintf("clusterctl: %s of ", inventory.Worker))
	for _, disk := range disksOf(outputs) {
		if own := atUnit(disk, 0) || atUnit(disk, 1) && !worker || isDataDisk(disk, note); !own && disk["keepOnRemove"] != true {
			disk["keepOnRemove"], changed = true, true
		}
	}
	return changed
}
