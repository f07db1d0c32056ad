package down

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"clusterctl/phases/engine"
	"clusterctl/phases/engine/standby"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// cleanUp removes the cluster from the user's hosts. After a failure, the state lists only the hosts that still need it.
func cleanUp(ctx context.Context, r *run.Run, forget []string) error {
	e := r.Env
	gone, err := forgotten(ctx, r, forget)
	if err != nil {
		return err
	}
	standby.StartAll(ctx, e, slices.DeleteFunc(e.Cluster.Inventory.Names(), func(name string) bool { // One that fails is reported as unreachable.
		_, autoscaled := r.Spec.Autoscaled(name)
		return gone[name] || !autoscaled
	}), r.Screen)
	planned, err := engine.Plan(e.Cluster.Excluding(slices.Collect(maps.Keys(gone))...), e.Runbook, nil)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	var clean []string
	err = engine.Apply(ctx, e, planned, r.Parallel, r.Screen, func(phase, host, step, result string) {
		if r.Lock.Record(phase, host, step, result); result == state.Done {
			mu.Lock()
			defer mu.Unlock()
			clean = append(clean, host)
		}
	})
	if err == nil {
		return nil
	}
	do := remedy.Do("fix the error and run \"down\" again")
	if away, ok := errors.AsType[*host.UnreachableError](err); ok {
		do = remedy.Do("fix the error and run \"down\" again, or, if the host no longer exists").Run("clusterctl", "down", r.Spec.Path, "--forget", away.Host)
	}
	err = fmt.Errorf("%w\nthe cluster is not fully deleted, so its keys and state are kept", err)
	if slices.Sort(clean); len(clean) > 0 {
		err = fmt.Errorf("%w; hosts already cleaned up: %s", err, strings.Join(clean, ", "))
	}
	rest := e.Cluster.Known()
	rest.Hosts = slices.DeleteFunc(rest.Hosts, func(h inventory.Host) bool { return gone[h.Name] || slices.Contains(clean, h.Name) })
	return errors.Join(remedy.With(fmt.Errorf("%w", err), do), r.State.SaveInventory(rest))
}

// forgotten returns the hosts that are not cleaned up: those that were named and are unreachable, and those that an
// earlier run has cleaned up, which may belong to another cluster by now.
func forgotten(ctx context.Context, r *run.Run, named []string) (map[string]bool, error) {
	left, known, err := r.State.Inventory()
	if err != nil {
		return nil, err
	}
	out := map[string]bool{}
	for _, h := range r.Env.Cluster.Known().Hosts {
		if _, stays := left.Get(h.Name); known && !stays {
			out[h.Name] = true
		}
	}
	for _, name := range named {
		h, err := r.Env.Hosts.Get(name)
		if err != nil {
			return nil, remedy.Refuse("--forget %s: %v", name, err)
		}
		if _, err = observe.Whose(ctx, h); errors.As(err, new(*host.UnreachableError)) {
			out[name] = true
			r.Screen.WarnOn(name, "hosts", "skipping the cleanup of this unreachable host, so its Kubernetes services stay installed and enabled", err)
		} else if err != nil {
			return nil, err
		}
	}
	return out, nil
}
