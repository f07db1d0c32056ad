package run

import (
	"cmp"
	"errors"
	"slices"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/preflight"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/scope"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// RuleFor returns how the run treats a host.
func (r *Run) RuleFor(h inventory.Host) scope.Rule {
	row := cmp.Or(r.Intent.ScopeRow, r.Intent.Command)
	if r.fresh {
		row = scope.Create
	}
	switch dead := scope.RowFor(row).DeadServer; {
	case h.Role == inventory.Worker:
	case slices.Contains(r.Intent.Evicted, h.Name):
		return scope.RowFor(row).Worker.Unreachable
	case dead == scope.Skip && !r.needsAll && !r.Intent.Diagnostic && slices.Contains(r.Env.Cluster.DeadMinority(), h.Name):
		return dead
	}
	return scope.RuleFor(row, h.Role, r.Condition(h.Name))
}

// Skip continues the run without a worker.
func (r *Run) Skip(name string, why error) {
	r.Skipped = append(r.Skipped, skipped(name, why))
	r.use(r.Env.Cluster.Excluding(name))
}

func skipped(name string, why error) error { return finding.Skip(name, why) }

// exclude continues the run without those of the hosts that the table lets it skip, and returns their names.
func (r *Run) exclude(hosts []inventory.Host) (names []string) {
	for _, h := range hosts {
		if !r.RuleFor(h).Excludes() {
			continue
		}
		s := r.Env.Cluster.Hosts[h.Name]
		why := s.Evidence
		switch evicted := slices.Contains(r.Intent.Evicted, h.Name); {
		case evicted && r.RuleFor(h) == scope.Omit: // The workflow reports it.
			continue
		case evicted:
			why = &host.UnreachableError{Host: h.Name, Addr: h.Address.String(), Err: errors.New("the host was down when the command started"),
				Remedy: remedy.Do("when it is back, or its machine is replaced").Run("clusterctl", "replace", r.Spec.Path, h.Name)}
		case s.Condition == cluster.Isolated: // It has the exit code of a host that is down.
			why = &host.UnreachableError{Host: h.Name, Addr: h.Address.String(), Err: why}
			r.Notef("this run skips %s, because %v", h.Name, s.Evidence)
		}
		names, r.Skipped = append(names, h.Name), append(r.Skipped, skipped(h.Name, why))
	}
	if len(names) > 0 {
		r.use(r.Env.Cluster.Excluding(names...))
	}
	return names
}

// excludeUnreachable applies the table to the hosts whose probe failed, and to those that the command has isolated or evicted.
func (r *Run) excludeUnreachable() {
	c := r.Env.Cluster
	r.Skipped = nil
	r.exclude(slices.DeleteFunc(slices.Clone(c.Inventory.Hosts), func(h inventory.Host) bool {
		known := slices.Contains(c.KnownIsolated, h.Name) || slices.Contains(c.Evicted, h.Name)
		return slices.Contains(r.Intent.Skip, h.Name) || !c.Hosts[h.Name].Condition.Unreachable() && !known
	}))
}

// excludeIsolated applies the table to the isolated hosts that the plan would wait for, and plans again.
func (r *Run) excludeIsolated() (err error) {
	if r.Intent.Diagnostic {
		return nil
	}
	in := r.checkInput()
	in.Operation = r.Intent.operation()
	awaited := slices.DeleteFunc(check.AwaitedIsolated(in), func(h inventory.Host) bool {
		return h.Name == r.Env.Cluster.Replace.Host || r.Spec.Skips("isolated", h.Name)
	})
	if r.Isolated = r.exclude(awaited); len(r.Isolated) > 0 {
		r.Planned, err = engine.Plan(r.Env.Cluster, r.Intent.requested(), r.Env.Cluster.Facts)
	}
	return err
}

// excludeFailing treats a worker of the cluster that fails a host check as unreachable, and plans again. A worker reports
// its own condition, so it could otherwise block its own revocation.
func (r *Run) excludeFailing() (err error) {
	if !scope.RowFor(r.Intent.Command).FailingWorker.Excludes() {
		return nil
	}
	excluded := false
	for i, f := range r.Findings {
		c := r.Model()
		h, _ := c.Before.Get(f.Host)
		ofHost := slices.ContainsFunc(preflight.Checks(), func(check preflight.Check) bool { return check.Name == f.Check })
		if !f.Blocks() || !ofHost || h.Role != inventory.Worker || h.Name == c.Replace.Host || !r.Condition(h.Name).Responds() {
			continue
		}
		if r.Findings[i].Severity = finding.SeverityWarning; !r.LeftOut(h.Name) {
			r.Notef("this run skips %s, because it fails the check %q", h.Name, f.Check)
			r.Skip(h.Name, &host.UnreachableError{Host: h.Name, Addr: h.Address.String(), Err: errors.New(f.Message)})
			excluded = true
		}
	}
	if excluded {
		r.Planned, err = engine.Plan(r.Env.Cluster, r.Intent.requested(), r.Env.Cluster.Facts)
	}
	return err
}

// omitsWorkers reports whether a command succeeds without its unreachable workers.
func omitsWorkers(c command.Command) bool {
	return scope.RuleFor(c, inventory.Worker, cluster.Down) == scope.Omit
}

// Excuses reports whether a command succeeds despite err, because err only says that workers are unreachable. It adds them
// to omitted.
func Excuses(s session.Session, c command.Command, err error, omitted *[]string) bool {
	if several, ok := errors.AsType[*engine.LeftError](err); ok {
		return !slices.ContainsFunc(several.Unwrap(), func(err error) bool { return !Excuses(s, c, err, omitted) })
	}
	away, ok := errors.AsType[*host.UnreachableError](err)
	if !ok || !omitsWorkers(c) {
		return false
	}
	inv, _, _ := s.State.Inventory() // Without it, no host counts as a worker.
	if h, _ := inv.Get(away.Host); h.Role != inventory.Worker {
		return false
	}
	if !slices.Contains(*omitted, away.Host) {
		*omitted = append(*omitted, away.Host)
	}
	return true
}
