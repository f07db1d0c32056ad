package run

import (
	"cmp"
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
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Intent is what a workflow asks of one run. A workflow may consist of several runs.
//
// The pipeline knows no workflow. A workflow that needs something else than an ordinary run says so here, in general
// terms, or does it in a hook.
type Intent struct {
	// Command selects the rows in the tables of packages pending and scope. ScopeRow, if set, replaces it in the latter.
	Command, ScopeRow command.Command
	Runbook           []engine.Phase  // nil stands for phases.Up
	Operation         check.Operation // selects the shared checks; the default is check.Up
	Checks            []check.Check   // the workflow's own
	Traits
	Hooks

	// These fields concern the confirmation.
	Question  string            // replaces the usual prompt
	Confirmed bool              // the operator has confirmed an earlier run of the command
	Findings  []finding.Finding // from before the run, shown with its plan
	Notes     remedy.Problems   // for the plan
	Reviewed  *SavedPlan        // limits the run; may be nil
	Approved  bool              // a person has approved Reviewed
	Remove    Removal
	Policy    upgrade.Request // the version changes that the operator allows
	Instead   string          // the version in the spec file, if a flag has replaced it

	// These fields limit the run to a part of the cluster or of the spec.
	Phase      string                    // the only phase to apply; empty for all
	PauseAfter string                    // the host or phase after which the run ends
	Target     string                    // the host whose changes the command has announced as a whole; may be empty
	Untouched  func(inventory.Host) bool // selects the workers that stay unchanged; may be nil
	Skip       []string                  // the workers that the run treats as down
	Isolated   []string                  // see cluster.Request.KnownIsolated
	Evicted    []string                  // see cluster.Request.Evicted
	Deferral   *cluster.Deferral         // leaves the spec's removals and upgrades pending; may be nil

	keepDefaults bool // the defaults that affect workloads stay pending
	besideSpec   bool // see withRunbookDefaults
}

// Traits change how the pipeline treats a run. The zero value suits a run that changes a healthy cluster in place.
type Traits struct {
	// Primary is set if applying the spec is the purpose of the command. Such a run refuses a spec that cannot work, applies
	// the defaults that affect workloads, and classifies each changed file.
	Primary bool
	// Diagnostic is set if the plan is only evidence, and is never shown or applied. Such a run tolerates an invalid spec.
	Diagnostic bool
	// Wholesale is set if the run exchanges the cluster's data or all of its components. A comparison with the present
	// files and objects then says nothing. The run also leaves the autoscaler alone, and does not resume by itself.
	Wholesale bool
	// Unprotected is set if the cluster is already disrupted. The run then guards no workload, and takes no snapshot before
	// it deletes data.
	Unprotected bool
	// OverwritesCAs installs the state's CAs even if no control plane trusts them.
	OverwritesCAs bool
	// Addons says whether the run applies the spec's own add-ons.
	Addons AddonPolicy
	// IgnoresAddonHealth ends the run without waiting for the add-ons that it has changed.
	IgnoresAddonHealth bool
	// WithoutBundle is set if the run installs no binaries, and uses the stored keys as they are.
	WithoutBundle bool
	// FullSurvey makes a run without a bundle inspect the standby hosts and all API objects too.
	FullSurvey bool
}

// Hooks are a workflow's part in each stage of the pipeline, in the order of the stages. Each may be nil.
// Those up to Later are part of planning: they may be called several times, and must change nothing outside the run.
type Hooks struct {
	// Machines adjusts the provider's plan in Run.Machines and Run.Absent.
	Machines func(*Run)
	// Inputs adjusts what the desired state and the model are built from.
	Inputs func(*inputs.Sources)
	// Review returns findings about the plan that need no row in a table of checks. It may also add notes.
	Review func(context.Context, *Run) ([]finding.Finding, error)
	// Impact adds what the steps of the plan do not show.
	Impact func(*Run, *session.Impact)
	// Later returns the impact of the command's later runs, so that one prompt covers the command. See Run.Foresee.
	Later func(context.Context, *Run) *session.Impact

	// Purpose adds to the run's entry in the history.
	Purpose func(*Run, *state.Purpose)
	// Begin writes to the state under the lock, before the first change.
	Begin func(*state.Dir) error
	// Apply replaces the work under the lock.
	Apply func(context.Context, *Run) (*Result, error)
	// NeedsSnapshot requires an etcd snapshot before the first step.
	NeedsSnapshot func(*cluster.Model) bool
	// Complete replaces the function Complete, which follows the runbook.
	Complete func(context.Context, *Run) (*Result, error)
	// Verify runs last. Its failure does not withhold the result.
	Verify func(context.Context, *Run) error
}

// Checks selects and runs rows of the table of cluster checks, as check.Plan does.
type Checks func(context.Context, check.Operation, check.Input) ([]finding.Finding, error)

func (i Intent) operation() check.Operation {
	if i.Diagnostic {
		return check.None
	}
	return cmp.Or(i.Operation, check.Up)
}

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

// defaults returns which of the cluster's pending defaults the run applies.
func (i Intent) defaults() release.Defaults {
	switch {
	case i.WithoutBundle || i.Diagnostic || i.Phase != "":
		return 0
	case !i.Primary || i.keepDefaults || i.Untouched != nil:
		return release.AllDefaults &^ release.WorkloadDefaults
	}
	return release.AllDefaults
}

// request returns what the model must know about the intent.
func (i Intent) request(inv inventory.Inventory) cluster.Request {
	out := cluster.Request{Clean: i.Remove.Allow, Purge: i.Remove.Purge, KnownIsolated: i.Isolated, Defaults: i.defaults(), Deferral: i.Deferral}
	out.Evicted, out.KeepsAddons = i.Evicted, i.Addons == KeepAddons
	for _, h := range inv.Hosts {
		if i.Untouched != nil && i.Untouched(h) {
			out.Untouched = append(out.Untouched, h.Name)
		}
	}
	return out
}
