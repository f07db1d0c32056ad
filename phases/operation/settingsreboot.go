package operation

import (
	"context"
	"time"

	"clusterctl/phases/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/reboot"
	"clusterctl/provision/event"
)

// bootTimeout is the default of the reboot command.
const bootTimeout = 15 * time.Minute

// rebooter returns the rolling reboot of a run that applies host settings. It resumes no stored progress, because each
// host knows whether it still needs a reboot.
func (r *lockedRun) rebooter(e *engine.Env) engine.Rebooter {
	return func(ctx context.Context, hosts []string, around engine.AroundReboot, to event.Sink) error {
		defer e.Use(e.Cluster) // The rest of the plan belongs to this model.
		rollout := &reboot.Rollout{
			Request: reboot.Request{Hosts: hosts, StartOver: true, Timeout: bootTimeout},
			Env:     e, State: r.State, Parallel: r.Parallel, PowerOn: r.powerOn, Around: around,
		}
		if err := rollout.Load(ctx, to); err != nil {
			return err
		}
		seen, err := r.observe(ctx, e, nil)
		if err != nil {
			return err
		}
		p, err := rollout.Plan(ctx, seen)
		if err != nil {
			return err
		}
		found, err := check.Blocking(ctx, check.Reboot, check.Input{Env: e, Observed: seen, Rebooted: hosts, Drained: p.With(reboot.Drain), SkipChecks: r.SkipChecks})
		if err == nil {
			err = finding.Verdict(found)
		}
		if err == nil {
			_, err = rollout.Apply(ctx, p, r.held, to, r.record)
		}
		return err
	}
}
