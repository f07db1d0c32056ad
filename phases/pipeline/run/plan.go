package run

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// Changes reports whether the run would change a machine, a host or an API object.
func (r *Run) Changes() bool { return engine.Steps(r.Planned) > 0 || len(r.MachineChanges()) > 0 }

// HasPlan reports whether the run would change anything, including who can decrypt the keys or log in.
func (r *Run) HasPlan() bool {
	return r.Changes() || r.Recipients.Changes() || r.replacesLoginKey || len(r.detached) > 0
}

// MachineChanges returns the provider's plan without the resources that stay unchanged.
func (r *Run) MachineChanges() (out []provision.Change) {
	for _, c := range r.Machines {
		if c.Verb != provision.Keep {
			out = append(out, c)
		}
	}
	return out
}

// HostOf returns the host that a step concerns, or "".
func HostOf(s plan.Step) string {
	if s.Key.Host == "" && (s.Key.Kind == resource.KindNoNode || s.Key.Kind == resource.KindNode) {
		return s.Key.Name
	}
	return s.Key.Host
}

// HasSteps reports whether the plan has a step for a host or its Node.
func (r *Run) HasSteps(host string) bool {
	for s := range engine.Each(r.Planned) {
		if HostOf(s) == host {
			return true
		}
	}
	return false
}

// Unsure returns an error if a host or a resource could not be inspected. The plan may then be incomplete.
func (r *Run) Unsure() error {
	unknown := 0
	for s := range engine.Each(r.Planned) {
		if s.Verb == plan.Check {
			unknown++
		}
	}
	if unknown == 0 {
		return errors.Join(r.Skipped...)
	}
	return errors.Join(errors.Join(r.Skipped...), fmt.Errorf("cannot determine drift: %d of the resources could not be inspected", unknown))
}

// Plan returns the plan for display, with the hosts in the order of the inventory.
func (r *Run) Plan() session.Plan {
	path := r.Model().Spec.Path
	out := session.Plan{Cluster: r.Model().Spec.Metadata.Name, Provider: r.MachineChanges(), Phases: r.phaseSteps(), Notes: slices.Clone(r.Notes),
		Unfinished: r.Unfinished, Impact: r.impact(), Changes: r.changes(), Actions: r.detached, Reverts: r.reverts}
	if i := r.Intent; i.operation() == check.Up && i.Instead == "" && i.Runbook == nil {
		out.FullCommand = remedy.Clusterctl("plan", path, "--full")
	}
	if err := errors.Join(r.Verdict(), r.Unsure()); err != nil {
		out.Errors = strings.Split(err.Error(), "\n")
	}
	if r.replacesLoginKey {
		out.Actions = []session.Action{{Phase: "ssh", Verb: "replace", Kind: "SSH key", Title: "id_ed25519", Why: "hosts and bastions may accept a leaked key"}}
	}
	if len(r.Recipients.Removed) > 0 {
		out.Notes = append(out.Notes, remedy.Problemf("a removed recipient still knows the cluster's keys, and can decrypt older copies of the state and older backups").
			With(remedy.Do("to replace the keys after this run").Run("clusterctl", "certs", "revoke", path, "--leaked", "state")))
	}
	if hosts := r.unhealthy(); len(hosts) > 0 && !r.HasPlan() {
		out.Notes = append(out.Notes, remedy.Problemf("these hosts match the spec, but are not healthy: %s", prose.Few(hosts)).
			With(remedy.Do("to find the cause").Run("clusterctl", "doctor", path)))
	}
	for _, f := range finding.WithoutAccepted(r.Findings) {
		if !f.Blocks() {
			out.Warnings = append(out.Warnings, f.String())
		}
	}
	return out
}

func (r *Run) phaseSteps() (out []session.PhaseSteps) {
	order := append([]string{""}, r.Model().Known().Names()...)
	for _, p := range r.Planned {
		phase, steps := session.PhaseSteps{Name: p.Phase.Name, Doc: p.Phase.Doc}, map[string][]plan.Step{}
		for _, w := range p.Waves {
			for _, b := range w.Batches {
				for _, name := range b.Hosts {
					steps[name] = append(steps[name], b.Steps[name]...)
				}
			}
		}
		for _, name := range order {
			if len(steps[name]) > 0 {
				phase.Hosts = append(phase.Hosts, session.HostSteps{Host: name, Steps: steps[name]})
			}
		}
		if len(phase.Hosts) > 0 {
			out = append(out, phase)
		}
	}
	return out
}

// unhealthy returns the inspected hosts whose Node is not Ready, or whose etcd member does not respond.
func (r *Run) unhealthy() (out []string) {
	c := r.Model()
	for _, h := range c.Inventory.Hosts {
		if s := c.Hosts[h.Name]; s.Condition.Responds() && s.Condition != cluster.Healthy {
			out = append(out, fmt.Sprintf("%s (%v)", h.Name, s.Evidence))
		}
	}
	return out
}
