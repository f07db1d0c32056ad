package vsphere

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/provision/cloud/layout"

	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"
)

// Unfinished lists the hosts whose VM an interrupted run cloned but did not finish configuring.
func Unfinished(ctx context.Context, c layout.Cluster, getenv func(string) string) (names []string, err error) {
	err = eachUnfinished(ctx, c, getenv, func(name string, _ *object.VirtualMachine) error {
		names = append(names, name)
		return nil
	})
	return names, err
}

// ClearUnfinished deletes the VMs in c.Unfinished that are still unfinished.
func ClearUnfinished(ctx context.Context, c layout.Cluster, getenv func(string) string) error {
	return eachUnfinished(ctx, c, getenv, func(name string, vm *object.VirtualMachine) error {
		if !slices.Contains(c.Unfinished, name) {
			return nil
		}
		task, err := vm.Destroy(ctx)
		if err == nil {
			err = task.Wait(ctx)
		}
		if err != nil {
			return fmt.Errorf("cannot delete the incomplete clone %s: %w", name, err)
		}
		return nil
	})
}

// eachUnfinished considers only VMs whose creation the state records as pending: no such VM existed when it began.
func eachUnfinished(ctx context.Context, c layout.Cluster, getenv func(string) string, visit func(string, *object.VirtualMachine) error) error {
	pending := slices.DeleteFunc(slices.Clone(c.Machines), func(m layout.Machine) bool {
		return c.Seen.Machines[m.Name] != "" || !slices.Contains(c.Seen.Pending[MachineType], m.Name)
	})
	if len(pending) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	client, err := login(ctx, c.Spec, getenv)
	if err != nil {
		return err
	}
	defer func() { _ = client.Logout(ctx) }()
	index := object.NewSearchIndex(client.Client)
	read := func(found object.Reference, err error) (vm mo.VirtualMachine, _ error) {
		if _, ok := found.(*object.VirtualMachine); err == nil && ok {
			err = client.RetrieveOne(ctx, found.Reference(), []string{"config", "runtime"}, &vm)
		}
		return vm, err
	}
	var templates []mo.VirtualMachine
	for _, uuid := range c.Seen.Images {
		template, err := read(index.FindByUuid(ctx, nil, uuid, true, nil))
		if err != nil {
			return fmt.Errorf("cannot look up the template in vCenter: %w", err)
		}
		templates = append(templates, template)
	}
	for _, m := range pending {
		vm, err := read(index.FindByInventoryPath(ctx, inventoryPath(c, m.Name)))
		if err != nil {
			return fmt.Errorf("cannot look up virtual machine %s in vCenter: %w", m.Name, err)
		}
		if unfinished(vm, annotation(c.Spec.Metadata.Name, m), templates) {
			if err := visit(m.Name, object.NewVirtualMachine(client.Client, vm.Reference())); err != nil {
				return err
			}
		}
	}
	return nil
}

// unfinished reports whether a VM is a clone that never booted. The provider clones the template, sets the annotation,
// configures the disks and the static MAC address in one step, and then powers the VM on.
func unfinished(vm mo.VirtualMachine, mark string, templates []mo.VirtualMachine) bool {
	if vm.Config == nil || vm.Config.Template || vm.Runtime.PowerState != types.VirtualMachinePowerStatePoweredOff {
		return false
	}
	devices := object.VirtualDeviceList(vm.Config.Hardware.Device)
	for _, card := range devices.SelectByType((*types.VirtualEthernetCard)(nil)) {
		if strings.EqualFold(card.(types.BaseVirtualEthernetCard).GetVirtualEthernetCard().AddressType, string(types.VirtualEthernetCardMacTypeManual)) {
			return false
		}
	}
	if len(devices.SelectByType((*types.VirtualDisk)(nil))) != 1 {
		return false
	}
	return strings.Contains(vm.Config.Annotation, mark) ||
		slices.ContainsFunc(templates, func(t mo.VirtualMachine) bool { return t.Config != nil && t.Config.Annotation == vm.Config.Annotation })
}
