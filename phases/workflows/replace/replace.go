// Package replace recreates or reinstalls hosts. It is the workflow of replace, also with --outdated and --unhealthy.
package replace

import (
	"context"
	"fmt"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Request names the host to replace.
type Request struct {
	Host        string
	Force       bool     // replace it even if it is healthy
	AllowRemove []string // the hosts whose volumes may be deleted with their machines

	repair *repairStep // nil unless the request comes from Unhealthy
}

// Host replaces one host in two runs under one lock. The first run takes the host out of service, and the second one
// installs it again. The plan of the first run covers both, so the operator confirms once and no host is retired in vain.
func Host(ctx context.Context, s session.Session, request Request) (*run.Result, error) {
	s.State.Emergency = true
	return replaceHost(ctx, s, baseIntent(command.Replace, nil), request)
}

// replaceHost is Host as a step of the command that the intent has.
func replaceHost(ctx context.Context, s session.Session, intent run.Intent, request Request) (*run.Result, error) {
	if _, err := s.Keys(); err != nil {
		return nil, err
	}
	intent.Target, intent.Remove.Allow = request.Host, request.AllowRemove
	if request.repair != nil {
		intent.Skip = request.repair.skip
	}
	if paused, err := s.IsPaused(); err != nil {
		return nil, err
	} else if paused {
		intent.Untouched = func(h inventory.Host) bool { return h.Role == inventory.Worker && h.Name != request.Host }
	}
	r, err := planRetirement(ctx, s, intent, request)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if err := review(ctx, r, request); err != nil {
		return nil, err
	}
	r.Intent.Apply = func(ctx context.Context, r *run.Run) (*run.Result, error) {
		if err := retire(ctx, r, request); err != nil {
			return nil, err
		}
		return reinstall(ctx, r, intent)
	}
	return r.Execute(ctx)
}

// planRetirement plans the first run. If the provider can recreate an unreachable machine, it plans again to delete it.
func planRetirement(ctx context.Context, s session.Session, intent run.Intent, request Request) (*run.Run, error) {
	replacement := request.replacement(s)
	r, err := run.Inspect(ctx, s, retirement(s, intent, replacement), check.Plan)
	if err != nil {
		return nil, err
	}
	condition := r.Condition(request.Host)
	if failed := condition.Unreachable() || condition == cluster.Standby && !isHealthy(r); !failed || !replacement.CanDeleteMachine {
		return r, nil
	}
	r.Close()
	deleted, err := s.DeletedMachines(ctx, r.Machines, request.Host)
	if err != nil {
		return nil, err
	}
	replacement.Failed, replacement.Gone = true, len(deleted) > 0
	return run.Inspect(ctx, r.Session, retirement(s, intent, replacement), check.Plan)
}

// retire repeats the checks, takes the host out of service, and deletes its machine if the provider recreates it.
func retire(ctx context.Context, r *run.Run, request Request) error {
	if err := r.Reconnect(); err != nil {
		return err
	}
	defer r.Close()
	if err := r.Recheck(ctx, r.Absent); err != nil {
		return err
	}
	c := r.Env.Cluster
	h, deletes := c.Inventory.Get(c.MachineToDelete())
	if deletes && h.Role == inventory.Worker && c.Hosts[h.Name].Online() && c.Refuge(h.Name) != cluster.NoRefuge && r.Observed.APIError != nil {
		return fmt.Errorf("cannot drain %s: %w", h.Name, r.Observed.APIError)
	}
	if err := r.SaveBeforeChanges(ctx); err != nil {
		return err
	}
	r.Lock.Equip(r.Env, r.Screen)
	if err := engine.Apply(ctx, r.Env, r.Planned[:len(RetireRunbook())], r.Parallel, r.Screen, r.Lock.Record); err != nil || !deletes {
		return err
	}
	if err := r.Provider.(provision.Discarder).Discard(ctx, r.Spec, h.Name, r.Screen); err != nil {
		return err
	}
	r.Lock.Record("hosts", "", provision.Change{Verb: provision.Delete, Kind: "host", Name: h.Name}.Describe(), state.Done)
	if request.repair == nil {
		return nil
	}
	return r.Env.ReleaseNode(ctx, h.Name, "hosts", r.Screen)
}

// reinstall plans the second run from a new survey, applies it, and tests the new host.
func reinstall(ctx context.Context, retired *run.Run, intent run.Intent) (*run.Result, error) {
	intent.Machines = func(r *run.Run) { keepMachinesExcept(r, "") }
	intent.Complete = func(ctx context.Context, r *run.Run) (*run.Result, error) {
		if err := gate.TestNewHost(ctx, engine.Rollout{Env: r.Env, Phase: "verify", Events: r.Screen}, intent.Target); err != nil {
			return nil, err
		}
		return run.Complete(ctx, r)
	}
	r, err := run.Inspect(ctx, retired.Session, intent, check.Blocking)
	if err == nil {
		defer r.Close()
		err = r.Permitted()
	}
	if err != nil {
		return nil, remedy.AfterChange(intent.Target+" is out of service, and is not installed again", err)
	}
	retired.Lock.Deadline = engine.Deadline{}          // The host is out of service until this run ends.
	retired.Absent[intent.Target] = cluster.NotCreated // All steps of its installation are confirmed.
	return r.Continue(ctx, retired)
}
