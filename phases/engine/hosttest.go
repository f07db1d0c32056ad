package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

const (
	loginTimeout  = 75 * time.Second // for a slow host, or one that limits the rate of connections
	loginAttempts = 4                // for a host that rejects the login
)

// Scope says how much of a host a change can affect. Each scope includes the previous ones.
type Scope uint8

// Values of Scope.
const (
	Untested  Scope = iota
	Files           // the changed files
	Member          // the etcd member
	WholeHost       // all components and the pods
)

// Change is what a run does to one host.
type Change struct {
	Host      inventory.Host
	Scope     Scope
	Resources []resource.Resource
	Settings  bool // it includes host settings
	Command   bool // it includes a command, which can change any file
	Reboots   bool
}

// Baseline is the result of a host's tests before a change.
type Baseline struct {
	Excused []string // the tests that failed
	Seen    []string // what the tests compare afterwards
}

// Tester defines a working host. Package gate implements it.
type Tester interface {
	// CanStop holds when the control plane works without the host.
	CanStop(e *Env, h inventory.Host) []health.Condition
	// Booted holds when the components of a rebooted host run.
	Booted(e *Env, h inventory.Host) []health.Condition
	// Baseline runs the tests before the change.
	Baseline(ctx context.Context, r Rollout, c Change) Baseline
	// Test returns nil when all tests pass that the baseline does not excuse.
	Test(ctx context.Context, r Rollout, c Change, before Baseline) error
}

// tests reports whether the run tests changed hosts. A restore and the exchange of kubeadm's components stop components
// on purpose, and a revocation must not be rolled back for a workload's sake.
func (e *Env) tests() bool {
	c := e.Cluster
	return e.Tester != nil && c.Restore == nil && c.Revokes == "" && c.AdoptionStep != cluster.Convert && c.AdoptionStep != cluster.RollBack
}

func (p *procedure) changeOf(scope Scope) Change {
	c := Change{Host: p.Host, Scope: scope, Settings: plan.ChangesSettings(p.Steps), Command: p.Run != nil || p.Progress.Unchecked, Reboots: p.Reboot != nil}
	for _, s := range p.Steps {
		c.Resources = append(c.Resources, s.Want)
	}
	return c
}

// baseline follows the drain, which moves the pods that the tests use. A resumed run keeps the stored result, so that it
// does not excuse what the change has broken.
func (p *procedure) baseline(ctx context.Context) error {
	if p.Test == Untested || p.Progress.Tested {
		return nil
	}
	change := p.changeOf(p.Test)
	change.Command = change.Command && !p.Progress.Unchecked // The files keep the result from before an earlier run's command.
	before := p.Tester.Baseline(ctx, p.Rollout, change)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	p.Progress.Tested, p.Progress.Excused, p.Progress.Seen = true, slices.Concat(p.Progress.Excused, before.Excused), before.Seen
	p.Progress.Unchecked = p.Progress.Unchecked || p.Run != nil
	return p.save()
}

// test waits until the host works with its current files. The login and the files come first: after a lockout, the other
// tests would only time out, and a host with an invalid file must not reboot.
func (p *procedure) test(ctx context.Context) error {
	if (plan.ChangesSettings(p.Steps) || p.Run != nil || p.Progress.Unchecked) && p.Test > Files {
		if err := p.testScope(ctx, Files); err != nil {
			return err
		}
		p.Progress.Unchecked = false
	}
	if p.Reboot != nil && !p.Resumed {
		if err := p.report(Reboot, func() error { return host.At(p.Host.Name, p.reboot(ctx)) }); err != nil {
			return err
		}
	}
	return p.report(Verify, func() error {
		var gates []health.Condition
		if p.Gates != nil {
			gates = p.Gates()
		}
		if p.Reboot != nil {
			gates = append(gates, p.Tester.Booted(p.Env, p.Host)...)
		}
		test := p.testScope
		if p.Test != Untested && p.Reboot == nil && !plan.ChangesSettings(p.Steps) { // The login does not depend on a component's start.
			gates, test = append(gates, p.newLogin(p.Host)), p.compare
		}
		if err := p.wait(ctx, gates...); err != nil {
			return err
		}
		return test(ctx, p.Test)
	})
}

func (p *procedure) testScope(ctx context.Context, scope Scope) error {
	if scope == Untested {
		return nil
	}
	if err := p.wait(ctx, p.newLogin(p.Host)); err != nil {
		return err
	}
	return p.compare(ctx, scope)
}

// compare runs the tests that passed in the baseline.
func (p *procedure) compare(ctx context.Context, scope Scope) error {
	return p.Tester.Test(ctx, p.Rollout, p.changeOf(scope), Baseline{p.Progress.Excused, p.Progress.Seen})
}

func (e *Env) newLogin(h inventory.Host) health.Condition {
	attempts := 0
	return health.Condition{Name: "new SSH login with root privileges", Host: h.Name, Timeout: loginTimeout, Every: 3 * time.Second, Check: func(ctx context.Context) error {
		err := e.logIn(ctx, h)
		if attempts++; err != nil && attempts == loginAttempts {
			return health.Final(err)
		}
		return err
	}}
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
