package phasetest

import (
	"context"
	"time"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/inventory"
)

// Tester is an engine.Tester with one test, which passed before the change.
type Tester func(host string) error

// CanStop has no conditions.
func (Tester) CanStop(*engine.Env, inventory.Host) []health.Condition { return nil }

// Booted has no conditions.
func (Tester) Booted(*engine.Env, inventory.Host) []health.Condition { return nil }

// Baseline excuses nothing.
func (Tester) Baseline(context.Context, engine.Rollout, engine.Change) engine.Baseline {
	return engine.Baseline{}
}

// Test repeats the test of a whole host for four minutes.
func (t Tester) Test(ctx context.Context, r engine.Rollout, c engine.Change, _ engine.Baseline) error {
	if c.Scope != engine.WholeHost {
		return nil
	}
	pods := health.Condition{Name: "pods", Host: c.Host.Name, Timeout: 4 * time.Minute, Every: time.Second, Check: func(context.Context) error { return t(c.Host.Name) }}
	return health.Wait(ctx, []health.Condition{pods}, r.Phase, r.Events)
}
