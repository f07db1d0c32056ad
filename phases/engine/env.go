package engine

import (
	"slices"
	"sync"
	"sync/atomic"

	"clusterctl/components/addon"
	"clusterctl/components/resource"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/engine/fetch"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Env is a cluster's clients and the progress of one run.
type Env struct {
	*access.Clients
	Runbook  []Phase           // all phases that are observed; a run may apply only some of them
	Guard    *disruption.Guard // protects the workloads; nil if the run disrupts no node
	Tester   Tester            // nil if the run disrupts no node
	Deadline Deadline

	// These fields serve reboots. Each may be nil, but a Lock needs a State.
	Lock    *lock.Held
	State   *state.Dir
	Starter provision.Starter

	stateAccess sync.Mutex
	units       sync.Map // see Units
	// PullsTested is set when a host has passed the test of image pulls. The run does not repeat it on the others.
	PullsTested atomic.Bool

	disrupting sync.Map // see Disrupting
	// keepsObsolete leaves the objects that a release no longer has to a later phase, because a rollback may need them.
	keepsObsolete bool

	mu       sync.Mutex
	left     map[string]error      // hosts that were lost during the run, and why
	applied  map[resource.Key]bool // API objects that the run has changed
	measured map[string]mean       // the durations of disruptions, by kind
	deployed []addon.Addon         // see Addons; nil until the run deploys a Helm release

	transfers *fetch.Distributor // see Distribute; may be nil
}

// NewEnv returns the environment of one run.
func NewEnv(c *cluster.Model, hosts *host.Pool, runbook []Phase) (*Env, error) {
	clients, err := access.New(c, hosts)
	if err != nil {
		return nil, err
	}
	return &Env{Clients: clients, Runbook: runbook}, nil
}

// Use continues the run with a newer model of the same cluster.
func (e *Env) Use(c *cluster.Model) {
	e.Clients.Use(c)
	e.deployed = nil
	e.units.Clear()
}

// Units returns the names of a host's units. Gates need them often, and finding them renders all of the host's files.
func (e *Env) Units(c *cluster.Model, h inventory.Host) []string {
	names, known := e.units.Load(h.Name)
	if !known {
		names, _ = e.units.LoadOrStore(h.Name, cluster.Units(c, h))
	}
	return slices.Clone(names.([]string))
}

// Addons returns the add-ons that clusterctl manages. A Helm release that the run has deployed has its actual objects
// instead of the predicted ones.
func (e *Env) Addons() []addon.Addon {
	if e.deployed != nil {
		return e.deployed
	}
	return e.Cluster.OurAddons()
}

// Changed reports whether this run has changed any of these objects.
func (e *Env) Changed(objects []resource.Resource) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(objects, func(r resource.Resource) bool { return e.applied[r.Key()] })
}

// note remembers an object that was changed.
func (e *Env) note(k resource.Key) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.applied == nil {
		e.applied = map[resource.Key]bool{}
	}
	e.applied[k] = true
}
