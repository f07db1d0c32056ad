package engine

import (
	"context"
	"errors"
	"maps"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
)

// Rebooter performs a rolling reboot of hosts. It leaves the reboot of each drained host to around.
type Rebooter func(ctx context.Context, hosts []string, around AroundReboot, to event.Sink) error

// AroundReboot changes a drained host and calls reboot, which returns when the host is healthy. A rollback calls it again.
type AroundReboot func(ctx context.Context, host string, reboot func(context.Context) error) error

// applyReboots hands the hosts of a wave to the run's Rebooter, which has its own order and gates.
func applyReboots(ctx context.Context, e *Env, phase string, w PlannedWave, to event.Sink, record Record) error {
	var hosts []string
	steps := map[string][]plan.Step{}
	for _, b := range w.Batches {
		hosts = append(hosts, b.Hosts...)
		maps.Copy(steps, b.Steps)
	}
	switch hosts = slices.DeleteFunc(hosts, e.Skipped); {
	case len(hosts) == 0:
		return nil
	case e.Reboot == nil:
		return errors.New("internal error: this command cannot reboot hosts")
	}
	running, proves := e.Cluster.Running, e.proves() // The Rebooter surveys again, and then new hosts run too.
	return e.Reboot(ctx, hosts, func(ctx context.Context, name string, reboot func(context.Context) error) error {
		write := func(ctx context.Context) error {
			return applySteps(ctx, e, phase, name, withoutReboot(steps[name]), to, record)
		}
		if proves && len(running[name]) > 0 {
			return trial{Env: e, host: name, phase: phase, to: to, steps: steps[name], change: write, settle: e.whileRequired(name, reboot), reboots: true}.run(ctx)
		}
		if err := write(ctx); err != nil {
			return err
		}
		return reboot(ctx)
	}, to)
}

func withoutReboot(steps []plan.Step) []plan.Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s plan.Step) bool { return s.Key.Kind == resource.KindReboot })
}

// whileRequired skips a reboot if the host has not booted with other files than it has now.
func (e *Env) whileRequired(name string, reboot func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		h, err := e.Hosts.Get(name)
		if err != nil {
			return err
		}
		if _, err := h.Run(ctx, host.Cmd{Args: []string{"test", "!", "-e", resource.RebootMarker}, Root: true}); err == nil {
			return nil
		}
		return reboot(ctx)
	}
}
