// Package engine walks a runbook: it observes, compares, and carries the difference out in waves and batches, with
// gates between them and a way back.
package engine

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Phase is one step of a runbook, as data.
type Phase struct {
	Name, Doc string
	// Waves gives what must be there; a wave begins when the one before it is done.
	Waves func(c *cluster.Model) ([]Wave, error)
	// Gates must hold before the next phase. May be nil.
	Gates func(e *Env) []health.Condition
	// Replan makes the run observe and plan again before this phase if the API or etcd could not be queried for the plan.
	Replan bool
	// NeedsAPI marks a phase whose steps cannot be determined or checked without querying the API.
	NeedsAPI bool
}

// Wave is resources that hosts may get at the same time.
type Wave struct {
	Resources []resource.Resource
	// Why replaces the reason of each step in the plan. It may be empty.
	Why string
	// Gates must hold for each host of a batch before the next batch. May be nil.
	Gates func(e *Env, h inventory.Host) []health.Condition
	// Before must hold for each host of a batch that restarts or stops something, before it does. May be nil.
	Before func(e *Env, h inventory.Host) []health.Condition
	// Serves returns nil if the wave's component works on a host. The other hosts go first, because Before may wait for them. May be nil.
	Serves func(e *Env, ctx context.Context, host string) error
	// Restarted is gates for a wave that restarts or stops something. On a first start a later phase waits
	// for the same, and other work continues meanwhile. May be nil.
	Restarted func(e *Env, h inventory.Host) []health.Condition
	// Entry must hold before the wave's first step; a wave without steps asks nothing. May be nil.
	Entry func(e *Env) []health.Condition
	// DisruptsNodes marks a wave whose restarts can affect pods. The run's Guard admits each of its hosts.
	DisruptsNodes bool
	// Guarded marks a wave in which any change may break a host. On a host that is in use, each step counts as a restart.
	Guarded bool
	// NoRevert marks a wave that exchanges components, which restoring their files cannot undo.
	NoRevert bool
	// Reboots marks a wave of resource.Reboot.
	Reboots bool
	// Rollback is what is brought about when the wave goes wrong, so that it leaves nothing half done.
	Rollback []resource.Resource
}

// hasCanaries reports whether the first worker of each pool goes before the rest of its pool.
func (w Wave) hasCanaries() bool { return w.DisruptsNodes || w.Guarded || w.Reboots }

// Planned is a phase with its steps.
type Planned struct {
	Phase Phase
	Waves []PlannedWave
}

// PlannedWave is a wave with its steps, in batches.
type PlannedWave struct {
	Wave    Wave
	Batches []plan.Batch
}

// steps returns the steps of one host, or those of the API.
func (w PlannedWave) steps(host string) (out []plan.Step) {
	for _, b := range w.Batches {
		out = append(out, b.Steps[host]...)
	}
	return out
}

// Len is the number of steps.
func (p Planned) Len() int {
	n := 0
	for _, w := range p.Waves {
		for _, b := range w.Batches {
			n += b.Len()
		}
	}
	return n
}

// Each gives every step of a plan, in order; a step's key names its host.
func Each(planned []Planned) iter.Seq[plan.Step] {
	return func(yield func(plan.Step) bool) {
		for _, p := range planned {
			for _, w := range p.Waves {
				for _, b := range w.Batches {
					for _, name := range b.Hosts {
						if !each(b.Steps[name], yield) {
							return
						}
					}
				}
			}
		}
	}
}

func each(steps []plan.Step, yield func(plan.Step) bool) bool {
	for _, s := range steps {
		if !yield(s) {
			return false
		}
	}
	return true
}

// Steps is the number of steps of a whole plan.
func Steps(planned []Planned) int {
	n := 0
	for _, p := range planned {
		n += p.Len()
	}
	return n
}

// Plan compares a runbook with facts. It is pure: the steps of each phase are modelled before
// the next is compared, so a resource that several phases name is done once, by the first.
func Plan(c *cluster.Model, runbook []Phase, facts resource.Facts) ([]Planned, error) {
	c = c.Remembering()
	model, known := maps.Clone(facts), c.Known()
	if model == nil {
		model = resource.Facts{}
	}
	limits, err := Limits(c)
	if err != nil {
		return nil, err
	}
	var out []Planned
	for _, phase := range runbook {
		waves, err := phase.Waves(c)
		if err != nil {
			return nil, err
		}
		planned := Planned{Phase: phase}
		for _, w := range waves {
			var steps []plan.Step
			for one := range slices.Chunk(resource.Unique(w.Resources), 1) { // A step can invalidate the facts of the next one.
				for _, s := range plan.Diff(one, model) {
					plan.Model(model, s)
					s.Why = cmp.Or(w.Why, s.Why)
					s.Guarded = w.Guarded && len(c.Running[s.Key.Host]) > 0
					steps = append(steps, s)
				}
			}
			planned.Waves = append(planned.Waves, PlannedWave{Wave: w, Batches: plan.Batches(steps, known, order(c, w, steps, limits))})
		}
		out = append(out, planned)
	}
	return out, nil
}

// order is how hosts are restarted one after the other: of etcd's members the leader last, workers by their pods' needs. Programs go to
// etcd's hosts one by one: what travels takes disk and processor from a member, and a majority must not feel that at
// once. So do certificates that members take while they run.
func order(c *cluster.Model, w Wave, steps []plan.Step, limits plan.Limits) plan.Order {
	var last []string
	etcd := slices.ContainsFunc(steps, func(s plan.Step) bool {
		return s.Key.Name == "etcd.service" || s.Key.Name == components.Certificates[pki.EtcdPeer].Path
	})
	if etcd {
		last = []string{c.Etcd.Leader}
	}
	return plan.Order{
		Limits:   limits,
		Last:     last,
		Zones:    c.ZoneRanks(),
		Canaries: w.hasCanaries(),
		Together: etcd && c.Etcd.Condition == cluster.EtcdExpired || c.Restore != nil, // nobody serves during a restore
		Apart:    func(name string) bool { return c.Running[name]["etcd"] != "" },
		Drain: func(name string) bool {
			h, ok := c.Inventory.Get(name)
			return ok && (w.DisruptsNodes || h.Role == inventory.Worker) && c.Drains(h) // The waves of etcd and the API servers drain nothing.
		},
	}
}

// Wants is everything that a runbook names, each resource once.
func Wants(c *cluster.Model, runbook []Phase) ([]resource.Resource, error) {
	c = c.Remembering()
	var out []resource.Resource
	for _, phase := range runbook {
		waves, err := phase.Waves(c)
		if err != nil {
			return nil, err
		}
		for _, w := range waves {
			out = append(out, w.Resources...)
		}
	}
	return resource.Unique(out), nil
}
