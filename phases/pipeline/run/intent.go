package run

import (
	"context"
	"slices"

	"clusterctl/components/release"
	"clusterctl/phases"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Intent is what a workflow asks of one run. A restore, a replacement and a rotation each consist of several runs.
type Intent struct {
	Command command.Command
	Runbook []engine.Phase // nil stands for phases.Up

	// These fields concern the confirmation.
	Question  string            // replaces the usual prompt
	Confirmed bool              // the operator has confirmed an earlier run of the command
	Outlook   *Outlook          // may be nil
	Findings  []finding.Finding // from before the run, shown with its plan
	Notes     remedy.Problems   // for the plan
	Reviewed  *SavedPlan        // limits the run; may be nil
	Remove    Removal
	Policy    upgrade.Request // the version changes that the operator allows
	Instead   string          // the version in the spec file, if a flag has replaced it

	// These fields limit the run to a part of the cluster.
	Phase      string                    // the only phase to apply; empty for all
	PauseAfter string                    // the host or phase after which the run ends
	Untouched  func(inventory.Host) bool // selects the workers that stay unchanged; may be nil
	Skip       []string                  // the workers that the run treats as down
	Isolated   []string                  // see cluster.Request.KnownIsolated

	// These fields are the inputs of particular workflows.
	WithoutBundle bool // the run installs no binaries, and uses the stored keys as they are
	KeyChange     inputs.KeyChange
	Leaked        string          // the credential that a revocation is for
	LeakedKeys    []string        // see state.Identity
	LoginKey      *LoginKey       // shared by the runs of a revocation
	Backup        *cluster.Backup // replaces etcd's data
	Replace       cluster.Replacement
	Installs      string             // the host that both runs of a replacement are about
	Temporary     []string           // the workers that a rolling replacement has added, and removes again
	Progress      *state.Replacement // saved under the lock before the first change
	Adoption      cluster.AdoptionStep
	Import        *cluster.Import  // the running cluster, for the first run of an adoption
	Salvage       *cluster.Salvage // the running cluster, when a recovery saves the state

	// These hooks may be nil.
	Check    func(context.Context, *Run) ([]finding.Finding, error) // adds findings each time the run is planned
	Apply    func(context.Context, *Run) (*Result, error)           // replaces the work under the lock
	Complete func(context.Context, *Run) (*Result, error)           // replaces Run.Complete, which follows the runbook
	Verify   func(context.Context, *Run) error                      // runs last; its failure does not withhold the result

	keepDefaults bool // the defaults that affect workloads stay pending
}

// Checks selects and runs rows of the table of cluster checks, as check.Plan does.
type Checks func(context.Context, check.Operation, check.Input) ([]finding.Finding, error)

// Operation returns the checks that apply to the run.
func (i Intent) Operation() check.Operation {
	return check.OperationOf(i.Command, i.Backup != nil, i.Adoption)
}

// ordinary reports whether the run is the up that a user has asked for, as opposed to a step of another operation.
func (i Intent) ordinary() bool { return i.Command == command.Up || i.Adoption == cluster.Finalize }

// Whole reports whether the run covers all phases.
func (i Intent) Whole() bool { return i.Phase == "" && i.PauseAfter == "" }

// includes reports whether the run covers any of the named phases.
func (i Intent) includes(names ...string) bool {
	return i.Phase == "" || slices.Contains(names, i.Phase)
}

func (i Intent) runbook() []engine.Phase {
	if i.Runbook == nil {
		return phases.Up()
	}
	return i.Runbook
}

// requested returns the phases of the runbook that the run covers.
func (i Intent) requested() []engine.Phase {
	return slices.DeleteFunc(slices.Clone(i.runbook()), func(p engine.Phase) bool { return !i.includes(p.Name) })
}

// readsAddons reports whether the run reads the spec's manifests and charts, which may need passwords and a registry.
func (i Intent) readsAddons() bool {
	return (!i.WithoutBundle || i.Import != nil) && i.Backup == nil && i.includes("addons", "obsolete")
}

// keepsPasswords reports whether registry passwords that are missing from the environment stay unchanged on the hosts.
func (i Intent) keepsPasswords() bool {
	return i.Command == command.Doctor || i.Command.Rotates() || i.Backup != nil || !i.includes("runtime", "nodes")
}

// defaults returns which of the cluster's pending defaults the run applies.
func (i Intent) defaults() release.Defaults {
	switch {
	case i.WithoutBundle || i.Command == command.Doctor || i.Phase != "":
		return 0
	case !i.ordinary() || i.keepDefaults || i.Untouched != nil:
		return release.AllDefaults &^ release.WorkloadDefaults
	}
	return release.AllDefaults
}

// request returns what the model must know about the intent.
func (i Intent) request(inv inventory.Inventory) cluster.Request {
	out := cluster.Request{Replace: i.Replace, Clean: i.Remove.Allow, Revokes: i.Leaked, Purge: i.Remove.Purge, Teardown: i.Command == command.Down,
		AdoptionStep: i.Adoption, KnownIsolated: i.Isolated, Defaults: i.defaults(), RevokedKeys: i.LeakedKeys}
	if i.Command.Defers() {
		out.Deferral = &cluster.Deferral{Except: i.Temporary, Rekeys: i.Command.ReplacesKeys()}
	}
	for _, h := range inv.Hosts {
		if i.Untouched != nil && i.Untouched(h) {
			out.Untouched = append(out.Untouched, h.Name)
		}
	}
	return out
}
