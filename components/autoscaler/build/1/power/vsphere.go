package power

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/vmware/govmomi"
	"github.com/vmware/govmomi/fault"
	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/types"

	"clusterctl/components/autoscaler/build/1/scaling"
)

type vsphere struct{ scaling.VSphere }

// with opens a session, and finds the VM by a provider ID of the form vsphere://UUID.
func (v vsphere) with(ctx context.Context, m scaling.Machine, do func(*object.VirtualMachine) error) error {
	password, err := os.ReadFile(v.PasswordFile)
	if err != nil {
		return err
	}
	client, err := govmomi.NewClient(ctx, &url.URL{Scheme: "https", Host: v.Server, Path: "/sdk"}, v.Insecure)
	if err != nil {
		return err
	}
	defer client.CloseIdleConnections()
	if err := client.Login(ctx, url.UserPassword(v.Username, strings.TrimRight(string(password), "\r\n"))); err != nil {
		return fmt.Errorf("cannot log in to %s: %w", v.Server, err)
	}
	defer func() { _ = client.Logout(ctx) }()
	found, err := object.NewSearchIndex(client.Client).FindByUuid(ctx, nil, strings.TrimPrefix(m.ProviderID, "vsphere://"), true, nil)
	if err != nil {
		return err
	}
	vm, ok := found.(*object.VirtualMachine)
	if !ok {
		return fmt.Errorf("VM %s does not exist, or %s cannot see it", m.ProviderID, v.Username)
	}
	return do(vm)
}

func (v vsphere) State(ctx context.Context, m scaling.Machine) (State, error) {
	state := Off
	err := v.with(ctx, m, func(vm *object.VirtualMachine) error {
		now, err := vm.PowerState(ctx)
		if now == types.VirtualMachinePowerStatePoweredOn {
			state = On
		}
		return err
	})
	return state, err
}

func (v vsphere) Start(ctx context.Context, m scaling.Machine) error {
	return v.with(ctx, m, func(vm *object.VirtualMachine) error { return await(ctx, vm.PowerOn) })
}

// Stop cuts the power only if the guest cannot be asked to shut down.
func (v vsphere) Stop(ctx context.Context, m scaling.Machine) error {
	return v.with(ctx, m, func(vm *object.VirtualMachine) error {
		if err := vm.ShutdownGuest(ctx); !fault.Is(err, &types.ToolsUnavailable{}) {
			return err
		}
		return await(ctx, vm.PowerOff)
	})
}

func await(ctx context.Context, begin func(context.Context) (*object.Task, error)) error {
	task, err := begin(ctx)
	if err != nil {
		return err
	}
	return task.Wait(ctx)
}
