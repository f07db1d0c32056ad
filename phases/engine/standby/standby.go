// Package standby takes autoscaled hosts from the autoscaler for a run, and gives them back. The run must hold the cluster
// lock, which keeps the autoscaler from stopping any other host.
package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/components/autoscaler/scaling"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const (
	phase = "standby"
	// settleTimeout is how long a run waits for a start or a drain that the autoscaler has begun.
	settleTimeout = 2 * time.Minute
	apiTimeout    = time.Minute
)

// Run is the part of one run that concerns autoscaled hosts.
type Run struct {
	// Needed lists the hosts whose machines the provider can change only while they run.
	Needed []string

	tried  map[string]bool  // hosts that are not started again
	failed map[string]error // why a host did not start
}

// session is a Run with its current connections.
type session struct {
	*engine.Env
	to event.Sink
}

func (s session) wait(ctx context.Context, conditions ...health.Condition) error {
	return health.Wait(ctx, conditions, phase, s.to)
}

func (s session) emit(kind event.Kind, host, text string) {
	s.to.Emit(event.Event{Time: time.Now(), Kind: kind, Phase: phase, Host: host, Text: text})
}

// edit changes the record, and returns it. change may be called several times.
func (s session) edit(ctx context.Context, change func(*scaling.Record)) (out scaling.Record, err error) {
	err = s.wait(ctx, health.Condition{Name: "autoscaler's record updated", Timeout: apiTimeout, Check: func(ctx context.Context) error {
		return kube.EditScaling(ctx, s.Kube, func(r *scaling.Record) {
			change(r)
			r.EtcdClusterID = s.Cluster.Identity.EtcdClusterID
			out = *r
		})
	}})
	return out, err
}

// await waits until a condition holds for every entry of the record.
func (s session) await(ctx context.Context, what string, timeout time.Duration, holds func(name string, h scaling.Host) bool) (record scaling.Record, err error) {
	err = s.wait(ctx, health.Condition{Name: what, Timeout: timeout, Every: 500 * time.Millisecond, Explain: s.LastLines(s.Cluster.Inventory.ControlPlanes()[0].Name, scaling.Name),
		Check: func(ctx context.Context) (err error) {
			record, err = kube.Scaling(ctx, s.Kube)
			for _, name := range slices.Sorted(maps.Keys(record.Hosts)) {
				if h := record.Hosts[name]; !holds(name, h) {
					return errors.New(strings.TrimSuffix(fmt.Sprintf("%s is in phase %s: %s", name, h.Phase, h.Failure), ": "))
				}
			}
			return err
		}})
	return record, err
}

// withdrawn reports whether the run takes a host from the autoscaler for good, or replaces its machine.
func withdrawn(c *cluster.Model, name string) bool {
	_, autoscaled := c.Spec.Autoscaled(name)
	return !autoscaled || c.Replace.Host == name || c.Hosts[name].Condition.Absent()
}

// MarkOutdated keeps the autoscaler from starting the hosts that the run changes. It corrects a record from a backup.
func MarkOutdated(ctx context.Context, e *engine.Env, to event.Sink) error {
	c := e.Cluster
	outdated, err := c.Outdated()
	if err != nil {
		return err
	}
	_, err = session{e, to}.edit(ctx, func(r *scaling.Record) {
		for name, h := range r.Hosts {
			if slices.Contains(outdated, name) || withdrawn(c, name) {
				h.Installed.Revision = ""
			}
			if c.Restored(*r) {
				h.Phase, h.Claim, h.Failure = scaling.Standby, "", ""
			}
			if c.Restored(*r) && c.Hosts[name].Condition.Responds() {
				h.Phase = scaling.Maintenance
			}
			r.Hosts[name] = h
		}
		for _, name := range outdated {
			if _, known := r.Hosts[name]; !known && c.OnStandby(name) {
				r.Hosts[name] = scaling.Host{Phase: scaling.Standby}
			}
		}
	})
	return err
}

// Begin precedes the run's first change. It takes the withdrawn hosts from the autoscaler. With update, it also starts the
// first outdated hosts, which can then take the pods of drained nodes.
func (r *Run) Begin(ctx context.Context, e *engine.Env, update bool, to event.Sink) error {
	s, c := session{e, to}, e.Cluster
	if err := MarkOutdated(ctx, e, to); err != nil {
		return err
	}
	runs := c.Running.Of(scaling.Name) != ""
	if runs { // A host that does not settle is tried again after the other hosts.
		_, _ = s.await(ctx, "scaling has paused", settleTimeout, func(_ string, h scaling.Host) bool { return h.Settled() })
	}
	var taken []string
	_, err := s.edit(ctx, func(record *scaling.Record) {
		taken = nil
		for name, h := range record.Hosts {
			if withdrawn(c, name) || h.Phase == scaling.Standby && slices.Contains(r.Needed, name) {
				h.Phase, taken = scaling.Maintenance, append(taken, name)
				record.Hosts[name] = h
			}
		}
	})
	if err == nil && runs {
		_, err = s.await(ctx, "Karpenter has released its nodes", c.Spec.DrainTimeout(), detached)
	}
	if err != nil {
		return err
	}
	taken = slices.DeleteFunc(taken, func(name string) bool {
		_, stays := c.Inventory.Get(name)
		return !c.OnStandby(name) || name == c.MachineToDelete() || !stays && c.Spec.Spec.Provider.MakesHosts()
	})
	if update {
		batch, err := r.nextBatch(ctx, s)
		if err != nil {
			return err
		}
		taken = append(taken, batch...)
	}
	err = r.start(ctx, s, slices.Compact(slices.Sorted(slices.Values(taken))))
	for name, cause := range r.failed { // The run may yet repair a power command or a permission.
		r.tried[name] = !errors.As(cause, new(refusedError))
	}
	return err
}

func detached(_ string, h scaling.Host) bool { return h.Phase != scaling.Maintenance || h.Claim == "" }

// pending returns the outdated hosts that the last survey left out.
func pending(c *cluster.Model, record scaling.Record) []spec.AutoscaledHost {
	return slices.DeleteFunc(c.Spec.AutoscaledHosts(), func(a spec.AutoscaledHost) bool {
		return !c.OnStandby(a.Name) || record.Hosts[a.Name].Installed.Revision != "" || withdrawn(c, a.Name) || slices.Contains(c.Untouched, a.Name)
	})
}

// nextBatch puts as many pending hosts into maintenance as their pools allow.
func (r *Run) nextBatch(ctx context.Context, s session) (batch []string, err error) {
	c := s.Cluster
	_, err = s.edit(ctx, func(record *scaling.Record) {
		awake := map[string]int{}
		for _, a := range c.Spec.AutoscaledHosts() {
			if record.Hosts[a.Name].Phase == scaling.Maintenance && !c.OnStandby(a.Name) {
				awake[a.Pool]++
			}
		}
		batch = nil
		for _, a := range pending(c, *record) {
			h := record.Hosts[a.Name]
			if r.tried[a.Name] || awake[a.Pool] >= a.MaxAwake || !h.Settled() && h.Phase != scaling.Released {
				continue
			}
			if !h.Awake() {
				h.Phase = scaling.Maintenance
			}
			record.Hosts[a.Name], batch = h, append(batch, a.Name)
			awake[a.Pool]++
		}
	})
	return batch, err
}

// Next follows each pass of the runbook. If outdated hosts are left, it exchanges the updated hosts for them, and reports
// that another pass is needed. Otherwise, it returns why hosts remain outdated.
func (r *Run) Next(ctx context.Context, e *engine.Env, to event.Sink) (again bool, skipped []error, err error) {
	s := session{e, to}
	for {
		record, err := s.await(ctx, "autoscaler's record read", apiTimeout, func(string, scaling.Host) bool { return true })
		if err != nil {
			return false, nil, err
		}
		left := pending(e.Cluster, record)
		var batch []string
		if slices.ContainsFunc(left, func(a spec.AutoscaledHost) bool { return !r.tried[a.Name] }) {
			if err := Release(ctx, e, to); err != nil {
				return false, nil, err
			}
			if batch, err = r.nextBatch(ctx, s); err != nil {
				return false, nil, err
			}
		}
		if len(batch) == 0 {
			return false, r.skipped(e.Cluster, left, record), nil
		}
		err = r.start(ctx, s, batch)
		if err != nil || slices.ContainsFunc(batch, func(name string) bool { return r.failed[name] == nil }) {
			return err == nil, nil, err
		}
	}
}

func (r *Run) skipped(c *cluster.Model, left []spec.AutoscaledHost, record scaling.Record) (out []error) {
	for _, a := range left {
		h, _ := c.Inventory.Get(a.Name)
		cause := cmp.Or(r.failed[a.Name], fmt.Errorf("the host is in phase %s and cannot be updated", record.Hosts[a.Name].Phase))
		out = append(out, finding.Skip(a.Name, &host.UnreachableError{Host: a.Name, Addr: h.SSH.Address, Err: cause,
			Remedy: remedy.Do("the autoscaler does not use the host until you repair it and run").Run("clusterctl", "up", c.Spec.Path)}))
	}
	return out
}

// Release records the hosts that the run has updated, and waits until the autoscaler has stopped those without workloads.
func Release(ctx context.Context, e *engine.Env, to event.Sink) (err error) {
	s, c := session{e, to}, e.Cluster
	updated, timeout := map[string]scaling.Installation{}, time.Duration(0)
	for _, a := range c.Spec.AutoscaledHosts() {
		h, _ := c.Inventory.Get(a.Name)
		if facts := c.HostFacts(a.Name); c.Hosts[a.Name].Online() && !e.Skipped(a.Name) {
			if updated[a.Name], err = c.Installation(h, facts.Firewalld || facts.UFW); err != nil {
				return err
			}
			timeout = max(timeout, a.StartTimeout)
		}
	}
	var released []string
	_, err = s.edit(ctx, func(record *scaling.Record) {
		maps.DeleteFunc(record.Hosts, func(name string, _ scaling.Host) bool {
			_, autoscaled := c.Spec.Autoscaled(name)
			return !autoscaled
		})
		released = nil
		for _, name := range slices.Sorted(maps.Keys(updated)) {
			h := record.Hosts[name]
			if h.Phase == "" || h.Phase == scaling.Maintenance {
				h, released = scaling.Host{Phase: scaling.Released, Node: h.Node}, append(released, name)
			}
			h.Installed = updated[name]
			record.Hosts[name] = h
		}
	})
	if err != nil || len(released) == 0 {
		return err
	}
	return s.awaitStop(ctx, released, timeout)
}

func (s session) awaitStop(ctx context.Context, released []string, timeout time.Duration) error {
	return s.inPhase("stop the autoscaled hosts that have no workloads", func() error {
		record, err := s.await(ctx, "idle hosts are stopped", timeout+settleTimeout, func(name string, h scaling.Host) bool {
			return h.Settled() || h.Phase == scaling.Starting || !slices.Contains(released, name)
		})
		if err != nil {
			return err
		}
		for _, name := range released {
			if h := record.Hosts[name]; h.Failure != "" {
				s.emit(event.Warning, name, h.Failure)
			} else if h.Phase == scaling.Running {
				s.emit(event.Note, name, "keeps running, because it has workloads, a cordon or a taint")
			}
		}
		s.Clients.Use(s.Cluster.WithScaling(&record))
		return nil
	})
}

func (s session) inPhase(title string, do func() error) error {
	began := time.Now()
	s.emit(event.PhaseStart, "", title)
	err := do()
	s.to.Emit(event.Event{Time: time.Now(), Kind: event.PhaseEnd, Phase: phase, Took: time.Since(began), Err: err})
	return err
}
