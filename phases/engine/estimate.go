package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// estimateTimeout limits the requests for an estimate, and the one that saves durations. No decision depends on them.
const estimateTimeout = 10 * time.Second

// Sequence is the disruptions of one rollout.
type Sequence struct {
	Phase       string
	Disruptions []Disruption
}

// Estimate predicts the rollouts of a run.
type Estimate struct {
	Duration time.Duration // zero unless the cluster has had each kind of disruption before
	Workers  int           // of the rollout with the most rounds
	Pace     Pace          // of that rollout
}

// Sequences returns the rollouts of a plan.
func (e *Env) Sequences(planned []Planned) (out []Sequence) {
	for _, p := range planned {
		for _, w := range p.Waves {
			rolling := slices.DeleteFunc(slices.Clone(w.Batches), func(b plan.Batch) bool { return !b.Rolling && !w.Wave.Reboots })
			if len(rolling) > 0 {
				out = append(out, Sequence{p.Phase.Name, Rollout{Env: e, Phase: p.Phase.Name}.disruptions(w, rolling...)})
			}
		}
	}
	return out
}

// Estimate predicts rollouts from the spec, the workloads and the durations of earlier rollouts. It leaves out what it
// cannot read.
func (e *Env) Estimate(ctx context.Context, rollouts []Sequence) (out Estimate) {
	limits, err := Limits(e.Cluster)
	if err != nil || len(rollouts) == 0 {
		return out
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, estimateTimeout)
	defer cancel()
	durations, _ := disruption.ReadDurations(ctx, e.Kube)
	outlook := sync.OnceValue(func() disruption.Outlook {
		read, _ := disruption.ReadOutlook(ctx, e.Kube)
		return read
	})
	complete := true
	for _, s := range rollouts {
		bounds := paceLimits{Limits: limits, parallel: e.Cluster.Spec.ParallelFlag}
		if nodes := e.guardedNodes(s.Disruptions); len(nodes) > 1 && Width(e.Cluster, limits) > 1 { // Otherwise, no workload is slower than the spec.
			bounds.slowest = outlook().Bottlenecks(nodes)
		}
		one := s.estimate(bounds, durations)
		if one.Pace.Rounds > out.Pace.Rounds {
			out.Workers, out.Pace = one.Workers, one.Pace
		}
		out.Duration, complete = out.Duration+one.Duration, complete && one.Duration > 0
	}
	if !complete {
		out.Duration = 0
	}
	return out
}

func (s Sequence) estimate(limits paceLimits, durations disruption.Durations) (out Estimate) {
	var workers []inventory.Host
	var work time.Duration // of all workers
	complete := true
	for _, d := range s.Disruptions {
		took, known := durations[d.kind(s.Phase)]
		if complete = complete && known; d.Host.Role == inventory.Worker {
			workers, work = append(workers, d.Host), work+took
		} else {
			out.Duration += took
		}
	}
	if out.Workers, out.Pace = len(workers), limits.pace(workers); out.Workers > 0 {
		rounds := out.Pace.Rounds
		if slices.ContainsFunc(s.Disruptions, Disruption.needsCanary) {
			rounds = 1 + limits.pace(workers[1:]).Rounds
		}
		out.Duration += work / time.Duration(len(workers)) * time.Duration(rounds)
	}
	if !complete {
		out.Duration = 0
	}
	return out
}

// kind names the disruptions that take about equally long.
func (d Disruption) kind(phase string) string {
	action := "restart"
	switch {
	case d.Reboot != nil:
		action = "reboot"
	case d.Drain != nil:
		action = "drain"
	}
	return phase + "." + string(d.Host.Role) + "." + action
}

// mean is the mean of some durations.
type mean struct {
	sum   time.Duration
	count int
}

func (m mean) with(d time.Duration) mean { return mean{m.sum + d, m.count + 1} }

func (m mean) value() time.Duration { return m.sum / time.Duration(max(m.count, 1)) }

// measure records how long a disruption took. One that an earlier run has begun is not typical.
func (r Rollout) measure(d Disruption, took time.Duration) {
	if d.Resumed || d.onlyUncordons() || d.Host.Role == "" || r.Skipped(d.Host.Name) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.measured == nil {
		r.measured = map[string]mean{}
	}
	kind := d.kind(r.Phase)
	r.measured[kind] = r.measured[kind].with(took)
}

// saveDurations stores the measurements of the run for later estimates. If that fails, these use older ones.
func (e *Env) saveDurations(ctx context.Context) {
	durations := disruption.Durations{}
	e.mu.Lock()
	for kind, m := range e.measured {
		durations[kind] = m.value()
	}
	e.mu.Unlock()
	if len(durations) > 0 {
		ctx, cancel := timescale.WithTimeout(ctx, estimateTimeout)
		defer cancel()
		_ = durations.Save(ctx, e.Kube)
	}
}
