package workflows

import (
	"context"
	"errors"
	"testing"
	"time"

	"clusterctl/e2e/workflowtest"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/adoption"
	"clusterctl/phases/workflows/reboot"
	"clusterctl/phases/workflows/replace"
	"clusterctl/phases/workflows/rotate"
	"clusterctl/phases/workflows/up"
	"clusterctl/pki"
)

type invocation func(context.Context, session.Session) (*run.Result, error)

// requireLock runs a command while a run from another machine holds the lock on the hosts.
func requireLock(t *testing.T, invoke invocation) {
	o, _, hosts := workflowtest.Living(t)
	hosts.SetSysctl(workflowtest.Worker, "net.ipv4.ip_forward", "0")
	other, _ := workflowtest.Open(t, o.Spec.Path)
	other.State = state.Open(o.Spec.Path, "other")
	inv, err := o.Inventory(t.Context())
	if err == nil {
		err = other.Exclusively(t.Context(), session.LockRequest{Hosts: inv}, func(ctx context.Context, _ *session.Locked) error {
			_, err := invoke(ctx, o)
			return err
		})
	}
	if !errors.As(err, new(*state.LockedError)) || len(hosts.Done()) > 0 {
		t.Errorf("error %v, changes %q", err, hosts.Done())
	}
}

// The simulation tests the other guards of these commands.
func TestLockHoldsForEveryDisruptiveCommand(t *testing.T) {
	for name, invoke := range map[string]invocation{
		"up": func(ctx context.Context, o session.Session) (*run.Result, error) {
			return up.Apply(ctx, o, run.Intent{})
		},
		"reboot": func(ctx context.Context, o session.Session) (*run.Result, error) {
			_, err := reboot.Hosts(ctx, o, reboot.Request{}, func(reboot.Plan) error { return nil })
			return nil, err
		},
		"replace": func(ctx context.Context, o session.Session) (*run.Result, error) {
			return replace.Host(ctx, o, replace.Request{Host: workflowtest.Worker, Force: true})
		},
		"certs rotate": func(ctx context.Context, o session.Session) (*run.Result, error) {
			return rotate.Rotate(ctx, o, rekey.Request{Materials: []pki.Material{pki.Leaves}})
		},
		"adopt --finalize": func(ctx context.Context, o session.Session) (*run.Result, error) {
			if err := o.State.SaveAdoption(&state.Adoption{Stage: state.Finalizing}); err != nil {
				return nil, err
			}
			return adoption.Finalize(ctx, o)
		},
	} {
		t.Run(name, func(t *testing.T) { requireLock(t, invoke) })
	}
}

func TestRunThatLocksItsHostsLaterReturnsItsError(t *testing.T) {
	o, _, _ := workflowtest.Living(t)
	inv, err := o.Inventory(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cause := errors.New("disk full")
	err = o.Exclusively(ctx, session.LockRequest{}, func(ctx context.Context, r *session.Locked) error {
		return r.Hold(ctx, session.LockRequest{Hosts: inv}, func(context.Context) error { return cause })
	})
	if !errors.Is(err, cause) || ctx.Err() != nil {
		t.Errorf("error %v, and the time was over: %v", err, ctx.Err())
	}
}
