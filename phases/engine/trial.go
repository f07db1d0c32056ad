package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/access"
	"clusterctl/phases/apply"
	"clusterctl/phases/cluster"
	"clusterctl/phases/health"
	"clusterctl/phases/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	trialTimeout       = 90 * time.Second // from the last contact with clusterctl to a host's own rollback
	rebootTrialTimeout = 5 * time.Minute  // the same for a change with a reboot, after which sshd may start late
	renewalInterval    = 15 * time.Second
	rollbackTimeout    = 5 * time.Minute
	loginTimeout       = 10 * time.Second
)

// Prover tests what works on a host before a change.
type Prover func(ctx context.Context, e *Env, h inventory.Host, changed []resource.Resource) Baseline

// Baseline is the result of a Prover.
type Baseline struct {
	// Conditions hold when everything works that worked before the change.
	Conditions func() []health.Condition
	// Failures are the tests that do not count, because they failed before the change.
	Failures []error
}

// trial is a change of one host that is rolled back unless the host proves that it still works.
type trial struct {
	*Env
	host  string
	phase string
	to    event.Sink

	steps []plan.Step
	// change applies the steps, and settle waits until the host runs with its current files, also after a rollback.
	change, settle func(context.Context) error
	reboots        bool
}

// recoveredError is the failure of a change after which the host works as before.
type recoveredError struct {
	host  string
	cause error
}

func (e *recoveredError) Error() string {
	return fmt.Sprintf("the rollout failed and was stopped; %s was rolled back and is healthy again\noriginal error: %v", e.host, e.cause)
}

// Unwrap hides a lost connection, because the host is reachable again.
func (e *recoveredError) Unwrap() error {
	if host.IsTransport(e.cause) {
		return nil
	}
	return e.cause
}

// Recovered reports whether an error is of a change that was rolled back, so that its host can take pods again.
func Recovered(err error) bool { return errors.As(err, new(*recoveredError)) }

// proves reports whether the run puts changes on trial. A restore and an adoption stop components on purpose.
func (e *Env) proves() bool {
	return e.Prove != nil && e.Cluster.Restore == nil && e.Cluster.Adoption == nil
}

// onTrial reports whether a batch is applied as a trial. A control-plane component that also gets a new version or new
// certificates is not, because a timer could roll it back after the other members have come to depend on them.
func (e *Env) onTrial(w Wave, b plan.Batch) bool {
	if !e.proves() || w.NoRevert || len(b.Hosts) != 1 || !b.Interrupts() || e.Skipped(b.Hosts[0]) {
		return false
	}
	steps := b.Steps[b.Hosts[0]]
	return plan.ChangesSettings(steps) && (w.DisruptsNodes || !slices.ContainsFunc(steps, func(s plan.Step) bool {
		return s.Key.Kind != resource.KindUnit && resource.SettingOf(s.Want) == nil
	}))
}

// applyOnTrial applies the batch of one host. A drain comes before the trial, because it changes nothing on the host.
func applyOnTrial(ctx context.Context, e *Env, phase string, w PlannedWave, b plan.Batch, to event.Sink, record Record) error {
	name := b.Hosts[0]
	steps := b.Steps[name]
	if steps[0].Verb == plan.Drain {
		if err := applySteps(ctx, e, phase, name, steps[:1], to, record); err != nil || e.Skipped(name) {
			return err
		}
		steps = steps[1:]
	}
	return trial{
		Env: e, host: name, phase: phase, to: to, steps: steps,
		change: func(ctx context.Context) error { return applySteps(ctx, e, phase, name, steps, to, record) },
		settle: func(ctx context.Context) error { return health.Wait(ctx, batchGates(e, w, b), phase, to) },
	}.run(ctx)
}

func applySteps(ctx context.Context, e *Env, phase, name string, steps []plan.Step, to event.Sink, record Record) error {
	return applyBatch(ctx, e, phase, plan.Batch{Hosts: []string{name}, Steps: map[string][]plan.Step{name: steps}}, 1, to, record)
}

func (t trial) run(ctx context.Context) error {
	h, err := t.Hosts.Get(t.host)
	if err != nil {
		return err
	}
	entry, _ := t.Cluster.Inventory.Get(t.host)
	var changed []resource.Resource
	for _, s := range t.steps {
		changed = append(changed, s.Want)
	}
	baseline := t.Prove(ctx, t.Env, entry, changed)
	for _, err := range baseline.Failures {
		t.emit(event.Note, "not verified, because it failed before the change: "+err.Error(), nil)
	}
	kept := withoutReboot(t.steps)
	if len(kept) == 0 { // An earlier change has asked for this reboot, so there is nothing to roll back.
		return t.verify(ctx, baseline)
	}
	armed := apply.Trial{Steps: kept, Units: cluster.Units(t.Cluster, entry), Timeout: timescale.Of(ctx, t.timeout()), Reboots: t.reboots}
	if err := armed.Arm(ctx, h); err != nil {
		if !t.reboots && t.SkipHost(t.host, err) {
			return nil
		}
		return access.At(t.host, err)
	}
	stop := renew(ctx, h)
	err = t.change(ctx)
	if err == nil && t.Skipped(t.host) {
		err = t.whySkipped(t.host)
	}
	if err == nil {
		err = t.verify(ctx, baseline)
	}
	stop()
	if err == nil {
		err = access.At(t.host, apply.ConfirmTrial(ctx, h))
	}
	if err == nil {
		return nil
	}
	return t.rollBack(ctx, h, baseline, err)
}

func (t trial) timeout() time.Duration {
	if t.reboots {
		return rebootTrialTimeout
	}
	return trialTimeout
}

func (t trial) emit(kind event.Kind, text string, err error) {
	t.to.Emit(event.Event{Time: time.Now(), Kind: kind, Phase: t.phase, Host: t.host, Text: text, Err: err})
}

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

// verify tests the login first, because the other conditions would only time out after a lockout.
func (t trial) verify(ctx context.Context, baseline Baseline) error {
	login := health.Condition{Name: "new SSH login with root privileges", Host: t.host, Timeout: loginTimeout, Every: 3 * time.Second, Check: t.logIn}
	if err := health.Wait(ctx, []health.Condition{login}, t.phase, t.to); err != nil {
		return err
	}
	if err := t.settle(ctx); err != nil {
		return err
	}
	return health.Wait(ctx, append(baseline.Conditions(), login), t.phase, t.to)
}

// logIn does what the next run will need: it connects, runs a command as root, and opens a tunnel.
func (t trial) logIn(ctx context.Context) error {
	h, err := t.Hosts.Separate(t.host)
	if err != nil {
		return err
	}
	defer func() { _ = h.Close() }()
	if _, err := h.Run(ctx, host.Cmd{Args: []string{"true"}, Root: true}); err != nil {
		if refused, ok := errors.AsType[*host.UnreachableError](err); ok {
			return refused.Err // Its remedy is for a host that needs manual repair.
		}
		return err
	}
	entry, _ := t.Cluster.Inventory.Get(t.host)
	conn, err := h.Dial(ctx, "tcp", components.HostPort("127.0.0.1", tunnelPort(entry)))
	if errors.Is(err, host.ErrForwarding) {
		return host.ErrForwarding
	}
	if err == nil {
		_ = conn.Close()
	}
	return nil
}

// tunnelPort returns a port that every run reaches through a host. Nothing has to listen on it yet.
func tunnelPort(h inventory.Host) int {
	if h.Role == inventory.Etcd {
		return components.EtcdClientPort
	}
	return components.KubeletHealthPort
}

func (t trial) rollBack(ctx context.Context, h host.Host, baseline Baseline, cause error) (err error) {
	if ctx.Err() != nil {
		return fmt.Errorf("%w\n%s rolls the unconfirmed change back by itself within %s", cause, t.host, timescale.Of(ctx, t.timeout()))
	}
	const step = "roll back the failed update"
	t.emit(event.StepStart, step, nil)
	outcome, err := t.awaitRollback(ctx, h, t.timeout(), t.phase, t.to)
	switch {
	case err != nil:
		err = fmt.Errorf("cannot verify that %s has rolled the change back: %w", t.host, err)
	case outcome.State == "": // The confirmation arrived, but its reply was lost.
		err = fmt.Errorf("%s has kept the change", t.host)
	case outcome.State == resource.TrialStuck:
		err = &remedy.Error{Err: errors.New("the automatic rollback also failed"), Remedy: RollbackLog(t.Cluster.Spec.Path, t.host)}
	default:
		if err = errors.Join(apply.AcknowledgeRollback(ctx, h), t.verify(ctx, baseline)); err != nil {
			err = fmt.Errorf("%s was rolled back, but is still unhealthy; %w", t.host, err)
		}
	}
	t.emit(event.StepEnd, step, err)
	if err != nil {
		return fmt.Errorf("the rollout failed and was stopped\n%w", errors.Join(cause, &closedError{t.host, err}))
	}
	return &recoveredError{t.host, cause}
}

// RollbackLog tells where a host has logged its rollback. spec is the path of the spec.
func RollbackLog(spec, name string) remedy.Text {
	return remedy.Textf("read the log of the rollback: clusterctl ssh %s %s --root -- journalctl --unit clusterctl-trial", spec, name)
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
