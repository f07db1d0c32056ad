package replace

import (
	"fmt"
	"slices"

	"clusterctl/phases"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// baseIntent returns what all runs of a replacement have in common.
func baseIntent(c command.Command, allowRemove []string) run.Intent {
	return run.Intent{Command: c, Deferral: &cluster.Deferral{}, Remove: run.Removal{Allow: allowRemove}, Addons: run.ApplyValidAddons}
}

// recording returns the hook that saves the progress of a rolling replacement.
func recording(progress state.Replacement) func(*state.Dir) error {
	return func(dir *state.Dir) error { return dir.SaveReplacement(progress) }
}

// replacement returns the request as the model needs it.
func (r Request) replacement(s session.Session) cluster.Replacement {
	_, canDelete := s.Provider.(provision.Discarder)
	return cluster.Replacement{Host: r.Host, Force: r.Force, CanDeleteMachine: canDelete,
		Failed: canDelete && r.repair != nil && r.Force, Gone: r.repair != nil && r.repair.deleted}
}

// retirement returns the intent of the first run, from that of the second.
func retirement(s session.Session, intent run.Intent, replacement cluster.Replacement) run.Intent {
	name := replacement.Host
	intent.Target, intent.Runbook = name, append(RetireRunbook(), phases.Up()...)
	intent.Question = fmt.Sprintf("Replace %s in cluster %q?", name, s.Name())
	intent.Machines = func(r *run.Run) {
		replacement.Gone = replacement.Gone || r.Absent[name] == cluster.NotCreated
		keepMachinesExcept(r, name)
		recreateMachine(r, replacement)
	}
	intent.Inputs = func(src *inputs.Sources) { src.Request.Replace = replacement }
	intent.Impact = addReinstallation
	return intent
}

// keepMachinesExcept takes the recreation of other outdated machines out of the provider's plan.
func keepMachinesExcept(r *run.Run, name string) {
	for i, c := range r.Machines {
		if c.Kind == "host" && c.Name != name && c.Verb == provision.Replace && !r.Absent[c.Name].Absent() {
			r.Machines[i].Verb = provision.Keep
			r.Intent.Notes = append(slices.Clip(r.Intent.Notes), remedy.Problemf("%s also needs to be replaced, because its machine differs from the spec: %s", c.Name, c.Detail))
		}
	}
}

// recreateMachine adds the recreation of a failed or forced host to the provider's plan. A failed host is not probed.
func recreateMachine(r *run.Run, replacement cluster.Replacement) {
	name := replacement.Host
	recreates := replacement.CanDeleteMachine && (replacement.Force || replacement.Failed) && !r.Absent[name].Absent()
	for i, c := range r.Machines {
		if recreates && c.Kind == "host" && c.Name == name {
			r.Machines[i].Verb = provision.Replace
		}
	}
	if replacement.Failed {
		r.Absent[name] = cluster.NotCreated
	}
}

// addReinstallation adds the downtime of the only control plane or etcd member to an impact.
func addReinstallation(r *run.Run, impact *session.Impact) {
	c := r.Model()
	h, _ := c.Inventory.Get(r.Intent.Target)
	onlyControlPlane := h.Role == inventory.ControlPlane && len(c.Inventory.ControlPlanes()) == 1
	onlyMember := c.Inventory.RunsEtcd(h) && len(c.Inventory.Members()) == 1
	if c.Replace.Reinstalls() && (onlyControlPlane || onlyMember) {
		impact.APIDowntime = append(impact.APIDowntime, h.Name+" is reinstalled")
	}
}
