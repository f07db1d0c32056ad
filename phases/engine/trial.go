package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine/apply"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// renew keeps a host's timer from expiring until stop is called. A failed renewal needs no handling: the timer decides.
func renew(ctx context.Context, h host.Host) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(renewalInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
				_ = apply.RenewTrial(ctx, h)
			}
		}
	}()
	return func() { cancel(); <-stopped }
}

// RollbackLog tells where a host has logged its rollback. spec is the path of the spec.
func RollbackLog(spec, name string) remedy.Steps {
	return remedy.Do("read the log of the rollback").Run("clusterctl", "ssh", spec, name, "--root", "--", "journalctl", "--unit", "clusterctl-trial")
}

// awaitRollback asks a host to roll back. If the change has locked clusterctl out, it waits for the host's timer.
func (e *Env) awaitRollback(ctx context.Context, h host.Host, timer time.Duration, phase string, to event.Sink) (outcome resource.Trial, err error) {
	asked := false
	err = health.Wait(ctx, []health.Condition{{
		Name: "previous settings restored", Host: h.Name(), Timeout: timer + rollbackTimeout, Every: 2 * time.Second,
		Check: func(ctx context.Context) (err error) {
			if !asked {
				err = apply.AbortTrial(ctx, h)
				asked = err == nil
			}
			if err == nil {
				outcome, err = apply.TrialOutcome(ctx, h)
			}
			switch {
			case host.IsTransport(err):
				return fmt.Errorf("clusterctl cannot log in, so the host rolls back by itself within %s", timescale.Of(ctx, timer))
			case err == nil && outcome.State == resource.TrialPending:
				return errors.New("the rollback is running")
			}
			return err
		},
	}}, phase, to)
	return outcome, err
}

// RollBackTrial ends the trial of a change that an earlier run has left unconfirmed.
func (e *Env) RollBackTrial(ctx context.Context, name, phase string, to event.Sink) error {
	h, err := e.Hosts.Get(name)
	if err == nil {
		_, err = e.awaitRollback(ctx, h, trialTimeout, phase, to)
	}
	return err
}
