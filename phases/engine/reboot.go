package engine

import (
	"context"
	"errors"
	"slices"

	"clusterctl/provision/event"
)

// Rebooter performs a rolling reboot of hosts.
type Rebooter func(ctx context.Context, hosts []string, to event.Sink) error

// applyReboots hands the hosts of a wave to the run's Rebooter, which has its own order and gates.
func applyReboots(ctx context.Context, e *Env, w PlannedWave, to event.Sink) error {
	var hosts []string
	for _, b := range w.Batches {
		hosts = append(hosts, b.Hosts...)
	}
	switch hosts = slices.DeleteFunc(hosts, e.Skipped); {
	case len(hosts) == 0:
		return nil
	case e.Reboot == nil:
		return errors.New("internal error: this command cannot reboot hosts")
	}
	return e.Reboot(ctx, hosts, to)
}
