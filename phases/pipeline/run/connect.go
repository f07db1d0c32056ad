package run

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"clusterctl/components/addon"
	"clusterctl/phases/checks/preflight"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/salvage"
	"clusterctl/phases/model/survey"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// Connect calls do with a run that has connections to the hosts of the spec, but no plan and no bundle. It does nothing if
// the cluster has no keys: they are stored before a host receives any, so nothing is installed.
func Connect(ctx context.Context, s session.Session, intent Intent, do func(*Run) error) error {
	inv, err := s.Inventory(ctx)
	if err != nil {
		return err
	}
	return ConnectTo(ctx, s, intent, inv, do)
}

// ConnectTo is Connect for the given hosts.
func ConnectTo(ctx context.Context, s session.Session, intent Intent, inv inventory.Inventory, do func(*Run) error) error {
	r, err := Open(ctx, s, intent, inv)
	if err != nil {
		return err
	}
	defer r.Close()
	if r.Prepared.Fresh {
		return nil
	}
	if !intent.FullSurvey {
		survey.SkipStandby(ctx, r.Env.Clients)
		r.Env.Use(r.Env.Cluster.Excluding(slices.Concat(intent.Isolated, intent.Evicted)...))
	}
	err = do(r)
	if _, refused := errors.AsType[*remedy.RefusedError](err); err != nil && !refused && !errors.Is(err, session.ErrDryRun) && !errors.As(err, new(*finding.Error)) {
		for _, f := range r.WrongClock(ctx) {
			r.Advise("", f.Problem())
		}
	}
	return err
}

// WrongClock returns a warning if this machine's clock may be the cause of a failure.
func (r *Run) WrongClock(ctx context.Context) []finding.Finding {
	c := r.Env.Cluster
	if r.pool == nil {
		return nil
	}
	planes := c.Where(c.Inventory.ControlPlanes(), func(s cluster.HostStatus) bool { return !s.Condition.Unreachable() })
	found := preflight.LocalClock(ctx, r.Spec, r.pool, planes, pki.LeafLife)
	for i := range found {
		found[i].Severity = finding.SeverityWarning
	}
	return found
}

// RequireClock returns an error if certificates must not be issued by this machine's clock. A run from Inspect has the host
// checks for that.
func (r *Run) RequireClock(ctx context.Context) error {
	return preflight.RequireLocalClock(ctx, r.Spec, r.pool, r.Env.Cluster.Inventory.ControlPlanes(), r.Spec.CertificateValidityPeriod())
}

// Read is Connect for a command that only reads. It fails if the cluster has no state.
func Read(ctx context.Context, s session.Session, do func(*engine.Env) error) error {
	if _, err := s.Keys(); err != nil {
		return err
	}
	return Connect(ctx, s, Intent{}, func(r *Run) error { return do(r.Env) })
}

// Open returns a run that has no plan and no bundle. It contacts no host yet. The caller must close it.
func Open(ctx context.Context, s session.Session, intent Intent, inv inventory.Inventory) (*Run, error) {
	intent.WithoutBundle = true
	r := &Run{Session: s, Intent: intent}
	if err := r.prepare(ctx, inv); err != nil {
		return nil, err
	}
	return r, r.Reconnect()
}

// prepare builds the desired state for an inventory, in memory.
func (r *Run) prepare(ctx context.Context, inv inventory.Inventory) (err error) {
	intent := r.Intent
	src := inputs.Sources{
		Spec: r.SpecWithEndpoint(), Inventory: inv, State: r.State, Now: time.Now(), Rand: r.Rand, Getenv: r.Getenv,
		Keep: intent.Diagnostic || !intent.includes("runtime", "nodes"), Request: intent.request(inv), StoredKeys: intent.WithoutBundle, Bundles: r.Observed.Bundles,
	}
	if !intent.WithoutBundle {
		if src.Bundle, err = r.OpenBundle(); err != nil {
			return err
		}
	} else if r.SpecError != nil {
		r.Warnf("spec", "the spec has errors, but they do not block this command; %v", r.SpecError)
	}
	if r.OwnAddons != nil && intent.includes("addons", "obsolete") && r.SpecError == nil {
		src.OwnAddons = func(ctx context.Context, c *spec.Cluster, before []addon.Addon) ([]addon.Addon, error) {
			return r.OwnAddons(ctx, c, before, intent.Diagnostic)
		}
	}
	if intent.Inputs != nil {
		intent.Inputs(&src)
	}
	if r.Prepared, err = inputs.Prepare(ctx, src); err == nil && !r.Prepared.Fresh {
		r.recoverLeaves(ctx)
	}
	return err
}

// returnTimeout is the delay that a host adds to each command while a recovery waits for it.
const returnTimeout = 15 * time.Second

// recoverLeaves completes the keys of an unfinished recovery with the certificates of the hosts that it could not read.
func (r *Run) recoverLeaves(ctx context.Context) {
	c := r.Model()
	if len(c.Secrets.LostAuthorities()) == 0 {
		return
	}
	hosts := slices.DeleteFunc(c.Inventory.MayHoldEtcd(), func(h inventory.Host) bool { return h.SSH.Address == "" || !c.Secrets.HostAwaitsTrust(h.Name) })
	pool := host.NewPool(c.Inventory, r.Login)
	defer func() { _ = pool.Close() }()
	ctx, cancel := timescale.WithTimeout(ctx, returnTimeout)
	defer cancel()
	c.Secrets.RecoverLeaves(salvage.Leaves(ctx, r.Name(), hosts, pool))
}

// Reconnect replaces Env with a new one for the current model. It keeps the connections if the hosts are the same.
func (r *Run) Reconnect() error {
	c := r.Model()
	same := r.pool != nil && reflect.DeepEqual(r.pooled, c.Known())
	if !same {
		r.Close()
		r.pool, r.pooled = host.NewPool(c.WithRemoved(), r.Login), c.Known()
	}
	e, err := engine.NewEnv(c, r.pool, r.Intent.runbook())
	if err != nil {
		return err
	}
	if same {
		e.ReuseAPI(r.Env.Clients)
	}
	e.Starter, _ = r.Provider.(provision.Starter)
	r.Env = e
	return nil
}

// Close ends the connections. Reconnect opens new ones.
func (r *Run) Close() {
	if r.pool != nil {
		_ = r.pool.Close() // All results have been read.
		r.pool = nil
	}
}
