package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/workflows/up"
	"clusterctl/provision/inventory"
)

// chain is an upgrade through several minor versions. The control plane takes every step. A worker takes only the last
// one, unless the version skew policy requires an earlier one.
type chain struct {
	stops    []string
	kubelets map[string]string // the version of each worker after the steps so far
}

// newChain assumes that a worker without a running kubelet, such as one on standby, has the version of its pool or of the
// API servers.
func newChain(stops []string, c *cluster.Model) chain {
	out, served := chain{stops: stops, kubelets: map[string]string{}}, c.Running.Of("kube-apiserver")
	held := c.Spec.HeldPools(served)
	for _, h := range c.Inventory.Workers() {
		out.kubelets[h.Name] = cmp.Or(c.Running[h.Name]["kubelet"], held[h.Pool], served)
	}
	return out
}

// waiting returns the workers that skip a step, and records that the others take it.
func (c chain) waiting(step int) map[string]bool {
	out := map[string]bool{}
	for name, version := range c.kubelets {
		if out[name] = step+1 < len(c.stops) && upgrade.CanWait(version, c.stops[step+1]); !out[name] {
			c.kubelets[name] = c.stops[step]
		}
	}
	return out
}

// upgradeChain applies each step as an upgrade of its own. It ends after a step that pauses.
func (o *clusterOptions) upgradeChain(ctx context.Context, path string, f *upgradeFlags, c chain) error {
	for i, stop := range c.stops {
		s, err := o.openUpgrade(path, f, stop)
		if err != nil {
			return err
		}
		s.intent.Policy.Chain = false // A step must not skip a version, whatever the previous one has left.
		waits := c.waiting(i)
		s.intent.Untouched = func(h inventory.Host) bool { return waits[h.Name] || f.untouched(h) }
		if waits[f.pauseAfter] {
			s.intent.PauseAfter = ""
		}
		last := i+1 == len(c.stops) || s.intent.PauseAfter != ""
		if last {
			err = s.up(ctx)
		} else {
			err = s.upWithoutResult(ctx)
		}
		switch {
		case errors.Is(err, errDeclined) && i == 0:
			return err
		case errors.Is(err, errDeclined):
			return fmt.Errorf("upgrade step %d of %d (to Kubernetes %s) was canceled at the prompt; step %d (to Kubernetes %s) was already applied", i+1, len(c.stops), stop, i, c.stops[i-1])
		case err != nil:
			return fmt.Errorf("upgrade step %d of %d (to Kubernetes %s) failed: %w", i+1, len(c.stops), stop, err)
		case last:
			return nil
		}
	}
	return nil
}

// upWithoutResult is up for a step that another one follows. A command has only one result.
func (s *session) upWithoutResult(ctx context.Context) error {
	if err := s.buildMissing(ctx); err != nil {
		return err
	}
	result, err := up.Apply(ctx, s.Session, s.intent)
	if err != nil {
		return s.told(result, err)
	}
	return nil
}
