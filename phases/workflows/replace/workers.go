package replace

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
)

// diagnosis lists the workers that have a problem.
type diagnosis struct {
	problems []problem         // workers without a machine come first
	zones    map[string]string // of all workers
}

// problem is the condition of one worker.
type problem struct {
	host, reason string

	failed       bool // the worker cannot run pods
	due          bool // the worker is to be replaced
	deleted      bool // its machine no longer exists
	recreated    bool // any run creates its machine
	unregistered bool // its machine exists but it has no Node, so the time of its failure is unknown
}

func (d diagnosis) hosts(selected func(problem) bool) (out []string) {
	for _, p := range d.problems {
		if selected(p) {
			out = append(out, p.host)
		}
	}
	return out
}

// replacement returns the request for a worker, and whether the worker is due. A worker that an interrupted repair has made
// Ready keeps its machine.
func (d diagnosis) replacement(host string) (Request, bool) {
	i := slices.IndexFunc(d.problems, func(p problem) bool { return p.host == host && p.due })
	if i < 0 {
		return Request{}, false
	}
	skip := d.hosts(func(p problem) bool { return p.host != host && !p.recreated })
	return Request{Force: d.problems[i].failed, repair: &repairStep{deleted: d.problems[i].deleted, skip: skip}}, true
}

// examine judges the workers that an earlier run has added to the cluster. deleted lists machines that the cloud no longer has.
func examine(r *run.Run, begun state.Replacement, deleted []string, now time.Time, notReadyFor time.Duration) diagnosis {
	c := r.Model()
	var gone, others []problem
	for _, h := range c.Awake(c.Inventory.Workers()) {
		if _, known := c.Before.Get(h.Name); !known {
			continue
		}
		p := problem{host: h.Name, failed: true}
		p.recreated = slices.Contains(session.Created(r.Machines), h.Name)
		s := c.Hosts[h.Name]
		ready, since := s.NodeReady, s.NodeSince
		switch {
		case p.recreated || slices.Contains(deleted, h.Name):
			p.reason, p.due, p.deleted = "its machine no longer exists", true, true
			gone = append(gone, p)
			continue
		case interrupted(begun, h.Name) && (!ready || begun.Spec == c.Spec.Hash && r.HasSteps(h.Name)):
			p.reason, p.due, p.failed = "an earlier replacement was interrupted", true, !ready
		case !s.Registered:
			p.reason, p.unregistered = "it has no Node", true
		case !ready:
			p.reason, p.due = fmt.Sprintf("its Node has not been Ready for %s", now.Sub(since).Round(time.Second)), now.Sub(since) >= notReadyFor
		case !s.Condition.Responds():
			p.reason, p.failed = "it is unreachable, but its Node is Ready", false
		default:
			continue
		}
		others = append(others, p)
	}
	return diagnosis{problems: append(gone, others...), zones: zonesOf(c.Spec, c.Inventory, begun)}
}

// controlPlaneProblem returns why the control plane is unhealthy, or "".
func controlPlaneProblem(r *run.Run) string {
	for _, err := range []error{r.Observed.APIError, r.Observed.EtcdError} {
		if err != nil {
			return err.Error()
		}
	}
	c := r.Model()
	for _, h := range c.Inventory.MayHoldEtcd() {
		if s := c.Hosts[h.Name]; !s.Condition.Responds() {
			return h.Name + " is unreachable"
		} else if s.Condition != cluster.Healthy {
			return fmt.Sprintf("%s is unhealthy: %v", h.Name, s.Evidence)
		}
	}
	for _, m := range r.Observed.Members {
		if !m.Alive {
			return "etcd member " + m.Title() + " does not respond"
		}
	}
	return ""
}

// changesBeside describes what up would change, except for what follows from the failure of the given hosts.
func changesBeside(r *run.Run, hosts []string) (out []string) {
	for _, c := range r.MachineChanges() {
		starts := c.Verb == provision.Create || c.Verb == provision.Start || c.Verb == provision.Adopt
		if follows := slices.ContainsFunc(hosts, c.BelongsTo) && (starts || c.Kind != "host"); !follows && c.Kind != run.AutoscaledKind {
			out = append(out, c.Describe())
		}
	}
	for s := range engine.Each(r.Planned) {
		if !slices.Contains(hosts, run.HostOf(s)) {
			out = append(out, s.Describe())
		}
	}
	return out
}
