package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vmware/govmomi"
	"github.com/vmware/govmomi/fault"
	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/session"
	"github.com/vmware/govmomi/vim25/types"

	"clusterctl/components/autoscaler/build/1/scaling"
)

// ErrLogin says that vCenter has rejected the password.
var ErrLogin = errors.New("cannot log in")

// loginPause follows a rejected login. By default, vCenter locks an account after five failures in three minutes.
const loginPause = 3 * time.Minute

// vsphere keeps one session for all machines.
type vsphere struct {
	scaling.VSphere

	mu       sync.Mutex
	client   *govmomi.Client
	password string // of the last login
	rejected error
	retryAt  time.Time
}

// session returns the open session, or a new one in place of expired.
func (v *vsphere) session(ctx context.Context, expired *govmomi.Client) (*govmomi.Client, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.client != nil && v.client != expired {
		return v.client, nil
	}
	password, err := os.ReadFile(v.PasswordFile)
	if err != nil || string(password) == v.password && time.Now().Before(v.retryAt) {
		return nil, cmp.Or(err, v.rejected)
	}
	v.password, v.retryAt = string(password), time.Time{}
	user := url.UserPassword(v.Username, strings.TrimRight(v.password, "\r\n"))
	v.client, err = govmomi.NewClient(ctx, &url.URL{Scheme: "https", Host: v.Server, Path: "/sdk", User: user}, v.Insecure)
	if fault.Is(err, &types.InvalidLogin{}) {
		v.rejected, v.retryAt = fmt.Errorf("%w to %s: %w", ErrLogin, v.Server, err), time.Now().Add(loginPause)
		return nil, v.rejected
	}
	return v.client, err
}

// Close ends the session.
func (v *vsphere) Close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.client == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	return v.client.Logout(ctx)
}

func (v *vsphere) with(ctx context.Context, m scaling.Machine, do func(*object.VirtualMachine) error) (err error) {
	var client *govmomi.Client
	for range 2 {
		if client, err = v.session(ctx, client); err != nil {
			return err
		}
		if err = v.find(ctx, client, m, do); !fault.Is(err, &types.NotAuthenticated{}) {
			break
		}
	}
	return err
}

// find looks up the VM by a provider ID of the form vsphere://UUID.
func (v *vsphere) find(ctx context.Context, client *govmomi.Client, m scaling.Machine, do func(*object.VirtualMachine) error) error {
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

func (v *vsphere) State(ctx context.Context, m scaling.Machine) (State, error) {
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

func (v *vsphere) Start(ctx context.Context, m scaling.Machine) error {
	return v.with(ctx, m, func(vm *object.VirtualMachine) error { return await(ctx, vm.PowerOn) })
}

func (v *vsphere) CanStart(ctx context.Context, m scaling.Machine) error {
	const privilege = "VirtualMachine.Interact.PowerOn"
	return v.with(ctx, m, func(vm *object.VirtualMachine) error {
		login, err := session.NewManager(vm.Client()).UserSession(ctx)
		if err != nil || login == nil {
			return cmp.Or(err, errors.New("the session has expired"))
		}
		granted, err := object.NewAuthorizationManager(vm.Client()).HasPrivilegeOnEntity(ctx, vm.Reference(), login.Key, []string{privilege})
		if slices.Contains(granted, false) {
			return fmt.Errorf("%s lacks %s", v.Username, privilege)
		}
		return err
	})
}

// Stop cuts the power only if the guest cannot be asked to shut down.
func (v *vsphere) Stop(ctx context.Context, m scaling.Machine) error {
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
