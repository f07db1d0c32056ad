package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/health"
	"clusterctl/phases/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

const loginTimeout = 10 * time.Second

// Change is what a run does to one host.
type Change struct {
	Host      inventory.Host
	Resources []resource.Resource
	Settings  bool // it includes host settings
	Reboots   bool
	EtcdOnly  bool // it cannot affect pods
}

// Prover tests that a host still works after a change.
type Prover interface {
	// Baseline runs the tests before the change, and returns the reason for each one that cannot count against it.
	Baseline(ctx context.Context, e *Env, c Change) map[string]error
	// Conditions hold when all other tests pass.
	Conditions(e *Env, c Change, excused []string) []health.Condition
}

// Baseline returns the names of the tests that a host fails before a change, and reports them.
func (e *Env) Baseline(ctx context.Context, c Change, phase string, to event.Sink) []string {
	if !e.proves() {
		return nil
	}
	failed := e.Prove.Baseline(ctx, e, c)
	names := slices.Sorted(maps.Keys(failed))
	for _, name := range names {
		to.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: phase, Host: c.Host.Name,
			Text: "not tested after the change: " + name + ": " + failed[name].Error()})
	}
	return names
}

// Proof holds when a changed host accepts a new login, and passes each test that Baseline has not returned.
func (e *Env) Proof(c Change, excused []string) []health.Condition {
	if !e.proves() {
		return nil
	}
	return append(e.Prove.Conditions(e, c, excused), e.newLogin(c.Host))
}

// proves reports whether the run tests changed hosts. A restore and an adoption stop components on purpose.
func (e *Env) proves() bool {
	return e.Prove != nil && e.Cluster.Restore == nil && e.Cluster.Adoption == nil
}

// needsProof reports whether a batch changes the node components or the etcd member of one host. A restart that repairs
// a component with unchanged files is not a change.
func (e *Env) needsProof(w Wave, b plan.Batch) bool {
	if !e.proves() || e.RotatesKeys || w.NoRevert || len(b.Hosts) != 1 || e.Skipped(b.Hosts[0]) {
		return false
	}
	_, stays := e.Cluster.Inventory.Get(b.Hosts[0])
	return stays && slices.ContainsFunc(b.Steps[b.Hosts[0]], func(s plan.Step) bool {
		return s.Interrupts() && s.Have.Digest != s.Want.Digest() && (w.DisruptsNodes || s.Key.Name == "etcd.service" && s.Verb == plan.Restart)
	})
}

func (e *Env) changeOf(name string, steps []plan.Step) Change {
	c := Change{Settings: plan.ChangesSettings(steps)}
	c.Host, _ = e.Cluster.Inventory.Get(name)
	for _, s := range steps {
		c.Resources = append(c.Resources, s.Want)
	}
	return c
}

// applyProven applies the batch of one host, and rolls it back unless the host passes its gates and its proof. The drain
// precedes the baseline, because it moves the pods that the tests use.
func applyProven(ctx context.Context, e *Env, phase string, w PlannedWave, b plan.Batch, to event.Sink, record Record) error {
	name := b.Hosts[0]
	steps := b.Steps[name]
	if steps[0].Verb == plan.Drain {
		if err := applySteps(ctx, e, phase, name, steps[:1], to, record); err != nil || e.Skipped(name) {
			return err
		}
		steps = steps[1:]
	}
	change := func(ctx context.Context) error { return applySteps(ctx, e, phase, name, steps, to, record) }
	settle := func(ctx context.Context) error { return health.Wait(ctx, batchGates(e, w, b), phase, to) }
	if e.onTrial(w.Wave, b) {
		return trial{Env: e, host: name, phase: phase, to: to, steps: steps, change: change, settle: settle}.run(ctx)
	}
	c := e.changeOf(name, steps)
	c.EtcdOnly = !w.Wave.DisruptsNodes
	excused := e.Baseline(ctx, c, phase, to)
	verify := func(ctx context.Context, _ string) error {
		if err := settle(ctx); err != nil || e.Skipped(name) {
			return err
		}
		return health.Wait(ctx, e.Proof(c, excused), phase, to)
	}
	err := change(ctx)
	if err == nil {
		err = verify(ctx, name)
	}
	return e.endBatch(ctx, b, err, verify, phase, to)
}

func applySteps(ctx context.Context, e *Env, phase, name string, steps []plan.Step, to event.Sink, record Record) error {
	return applyBatch(ctx, e, phase, plan.Batch{Hosts: []string{name}, Steps: map[string][]plan.Step{name: steps}}, 1, to, record)
}

func (e *Env) newLogin(h inventory.Host) health.Condition {
	answered := false
	return health.Condition{
		Name: "new SSH login with root privileges", Host: h.Name, Timeout: loginTimeout, Every: 3 * time.Second,
		Busy: func(context.Context) bool { return !answered }, // A slow host gets more time than one that refuses the login.
		Check: func(ctx context.Context) error {
			err := e.logIn(ctx, h)
			answered = answered || ctx.Err() == nil
			return err
		},
	}
}

// logIn does what the next run will need: it connects, runs a command as root, and opens a tunnel.
func (e *Env) logIn(ctx context.Context, entry inventory.Host) error {
	h, err := e.Hosts.Separate(entry.Name)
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
