package engine

import (
	"context"
	"errors"
	"maps"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// LeftError names the hosts that a run continued without. All others are as they should be.
type LeftError struct {
	Skipped int // hosts of the spec among them
	errs    []error
}

func (e *LeftError) Error() string { return errors.Join(e.errs...).Error() }

// Unwrap gives the reason of each host.
func (e *LeftError) Unwrap() []error { return e.errs }

// SkipHost takes a host out of the rest of the run where that is better than to end it: a worker that cannot
// be reached any more, unless our restart may be why, and a host with pods that stay where the policy says
// so. The next run takes it in.
func (e *Env) SkipHost(name string, err error) bool {
	_, stuck := errors.AsType[*drain.StuckError](err)
	if !e.isLost(name, err) && !(stuck && e.Cluster.Spec.Spec.UpgradePolicy.StuckBudget == string(drain.Skip)) {
		return false
	}
	e.without(name, finding.Skip(name, err))
	return true
}

// without keeps why the run continues without a host. The first reason counts.
func (e *Env) without(name string, why error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.left == nil {
		e.left = map[string]error{}
	}
	if e.left[name] == nil {
		e.left[name] = why
	}
}

// isLost tells whether err says of a worker that it cannot be reached. Without a control plane the others
// would not be safe.
func (e *Env) isLost(name string, err error) bool {
	h, _ := e.Cluster.Inventory.Get(name)
	away, ok := errors.AsType[*host.UnreachableError](err)
	return ok && away.Host == name && h.Role == inventory.Worker
}

// ForgetSkipped takes all hosts into the run again.
func (e *Env) ForgetSkipped() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.left = nil
}

// Skipped reports whether the run continues without a host.
func (e *Env) Skipped(name string) bool { return e.whySkipped(name) != nil }

func (e *Env) whySkipped(name string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.left[name]
}

// Left is a *LeftError when the run continued without some hosts.
func (e *Env) Left() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.left) == 0 {
		return nil
	}
	out := &LeftError{}
	for _, name := range slices.Sorted(maps.Keys(e.left)) {
		out.errs = append(out.errs, e.left[name])
		if _, inSpec := e.Cluster.Inventory.Get(name); inSpec {
			out.Skipped++
		}
	}
	return out
}

// present are the steps that do not need the node of a host that was skipped: it may not be registered.
func (e *Env) present(steps []plan.Step) []plan.Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s plan.Step) bool {
		return s.Key.Kind == resource.KindNode && e.Skipped(s.Key.Name)
	})
}

// hold waits for conditions; those of a host that was skipped, or is now since it is lost, are dropped.
func (e *Env) hold(ctx context.Context, conditions []health.Condition, phase string, to event.Sink) error {
	conditions = slices.DeleteFunc(conditions, func(c health.Condition) bool { return e.Skipped(c.Host) }) // to ask takes its time
	for i, c := range conditions {
		conditions[i].Ignored = func(err error) bool { return e.Skipped(c.Host) || e.SkipHost(c.Host, err) }
	}
	return health.Wait(ctx, conditions, phase, to)
}
