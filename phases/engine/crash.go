package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/remedy"
)

// mostRestarts is how often systemd may start a unit again that a run has restarted, before its
// host is given up.
const mostRestarts = 2

// restartedUnits are the units that steps restart. A unit's first start is another matter: controllers end and begin
// anew until there is an API.
func restartedUnits(steps []plan.Step) []string {
	var units []string
	for _, s := range steps {
		if s.Key.Kind == resource.KindUnit && s.Verb == plan.Restart {
			units = append(units, s.Key.Name)
		}
	}
	return units
}

// Crashing returns a function that tells, from its second call on, whether units of a host are in a crash loop; nil
// without units.
func (e *Env) Crashing(name string, units []string) func(context.Context) error {
	if len(units) == 0 {
		return nil
	}
	var mu sync.Mutex // several conditions of a host ask
	var first map[string]observe.Start
	return func(ctx context.Context) error {
		h, err := e.Hosts.Get(name)
		if err != nil {
			return nil // the condition's own error is what counts
		}
		now, err := observe.Starts(ctx, h, units...)
		if err != nil {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		if first == nil {
			first = now
		}
		for _, unit := range units {
			if n := now[unit].Restarts - first[unit].Restarts; n >= mostRestarts {
				return crashLoop(unit, n)
			}
		}
		return nil
	}
}

// shortest is how long a unit that systemd has started repeatedly must run before it is believed.
const shortest = 20 * time.Second

// Restless returns an error that names the units which are in a crash loop.
func Restless(starts map[string]observe.Start) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(starts)) {
		if s := starts[name]; s.Restarts > mostRestarts && (s.For < shortest || !s.Active) {
			errs = append(errs, crashLoop(name, s.Restarts))
		}
	}
	return errors.Join(errs...)
}

func crashLoop(unit string, restarts int) error {
	return remedy.With(fmt.Errorf("%s is in a crash loop: systemd has restarted it %d times", strings.TrimSuffix(unit, ".service"), restarts),
		remedy.Do("read the log on the host").Run("journalctl", "-u", unit))
}
