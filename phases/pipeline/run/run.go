// Package run is the pipeline that every change of a cluster passes through. It inspects the cluster, checks and confirms
// the plan, takes the locks, and applies the plan. An Intent says what the run is for.
package run

import (
	"context"
	"slices"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/withdrawal"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/standby"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/survey"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Run is one pass of an intent over a cluster. Inspect creates it, and the caller must close it.
type Run struct {
	session.Session
	Intent Intent
	Env    *engine.Env // the connections

	// These fields are the result of the latest survey.
	Prepared   inputs.Prepared
	Observed   cluster.Snapshot
	Machines   []provision.Change               // the provider's plan
	Absent     map[string]cluster.HostCondition // the hosts that do not run yet
	Planned    []engine.Planned
	Estimate   engine.Estimate // of the first plan
	Path       upgrade.Path    // from the running versions to those of the spec
	Recipients state.Recipients
	Unfinished []pending.Operation
	Findings   []finding.Finding
	Refusals   []finding.Finding
	Notes      remedy.Problems
	Skipped    []error  // why the run continues without some hosts
	Isolated   []string // those of them that the run has found isolated
	// ForcedUpgrade says why a run with a deferral cannot keep the running versions. It is nil if it can.
	ForcedUpgrade error

	// These fields are set while Execute holds the lock.
	Lock   *session.Locked
	Screen *session.Screen
	// Settled is set by Complete if the run has left no host or phase for a later run.
	Settled bool

	pool        *host.Pool
	pooled      inventory.Inventory // the hosts that pool was opened for
	contents    survey.Contents     // of the files that the plan updates
	withdrawals []withdrawal.Withdrawal
	workloads   check.Workloads
	detached    []session.Action
	reverts     *session.Reverted // may be nil
	later       *session.Impact   // see Hooks.Later; may be nil
	unreached   bool              // no host is reachable, so only the infrastructure is planned
	needsAll    bool              // the plan is unsafe without the dead servers
	fresh       bool              // the run creates the cluster
	changed     bool              // the run has begun to apply steps
	backedUp    bool              // the run has taken an etcd snapshot before its changes
	repairs     bool              // a survey has found a part of the cluster down
	spared      []string          // the removed hosts whose machines the run does not delete
	omitted     []string          // see Result
	addonError  error             // an add-on of the spec is unhealthy, but everything else is applied
	standby     standby.Run
	modelled    *survey.Modelled // stands for the cluster in a run of Compare; otherwise nil

	lacksLoginKey    bool // this machine had no generated SSH key when the run was planned
	replacesLoginKey bool
	sharedBundles    bool
}

// Result is how a run has ended.
type Result struct {
	Hosts        int      // of the spec
	Skipped      int      // of these, the number that the run has continued without
	Omitted      []string // the skipped workers that the command succeeds without
	Version      string   // of Kubernetes
	Former       string   // the version that the control plane emulates; may be empty
	Kubeconfig   string   // the path of the administrator's; empty after a part of the phases
	Inside       bool     // its addresses are reachable only through a bastion
	LoadBalancer string   // the provider's, if the spec's endpoint is another name
}

// Reconcile inspects the cluster and executes the plan. If the run has skipped hosts, it returns both a result and an error.
func Reconcile(ctx context.Context, s session.Session, intent Intent) (*Result, error) {
	r, err := Inspect(ctx, s, intent, check.Plan)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return r.Execute(ctx)
}

// Inspect surveys the cluster, plans the intent and runs the checks. It changes nothing.
func Inspect(ctx context.Context, s session.Session, intent Intent, checks Checks) (*Run, error) {
	intent = intent.withRunbookDefaults()
	if err := intent.Reviewed.checkCommands(s); err != nil {
		return nil, err
	}
	r, err := inspectValidAddons(ctx, s, intent, checks)
	if applied, lacks := lacksBundleOfUpgrade(s, err); lacks && intent.Deferral != nil {
		s, intent.Notes = withVersion(s, applied, s.Spec.Spec.UpgradePolicy.Emulate), append(slices.Clip(intent.Notes), keptVersion(s, applied))
		r, err = inspectValidAddons(ctx, s, intent, checks)
	}
	if err != nil || len(r.Path.Stops) == 0 || intent.Deferral == nil {
		return r, err
	}
	return r.atRunningVersion(ctx, intent, checks)
}

// Execute asks for confirmation, takes the locks and applies the plan.
func (r *Run) Execute(ctx context.Context) (result *Result, err error) {
	if err := r.confirm(ctx); err != nil {
		return nil, err
	}
	err = r.Exclusively(ctx, r.lockRequest(), func(ctx context.Context, l *session.Locked) (err error) {
		r.Session, r.Lock, r.Screen = l.Session, l, l.OpenScreen()
		defer r.Screen.Close()
		if err := r.begin(ctx); err != nil {
			return err
		}
		if r.Intent.Apply != nil {
			result, err = r.Intent.Apply(ctx, r)
		} else {
			result, err = r.apply(ctx)
		}
		return err
	})
	return result, err
}

// Continue applies the plan under the lock of an earlier run, whose confirmed plan has announced it.
func (r *Run) Continue(ctx context.Context, confirmed *Run) (*Result, error) {
	r.Lock, r.Screen, r.standby = confirmed.Lock, confirmed.Screen, confirmed.standby
	r.State.Emergency = r.emergency()
	if err := r.reconfirm(ctx, confirmed); err != nil {
		return nil, err
	}
	return r.apply(ctx)
}

// Model returns the cluster as the plan has it.
func (r *Run) Model() *cluster.Model { return r.Prepared.Cluster }

// use continues the run with a newer model.
func (r *Run) use(c *cluster.Model) {
	r.Prepared.Cluster = c
	r.Env.Use(c)
}

// Notef adds a note to the plan.
func (r *Run) Notef(format string, args ...any) {
	r.Note(remedy.Problemf(format, args...))
}

// Note adds a note with its steps to the plan.
func (r *Run) Note(p remedy.Problem) { r.Notes = append(r.Notes, p) }

// Condition returns the condition of a host.
func (r *Run) Condition(name string) cluster.HostCondition { return r.Model().Hosts[name].Condition }

// LeftOut reports whether the run leaves a host unchanged, because it is unreachable or was not selected.
func (r *Run) LeftOut(name string) bool { return !r.Model().Hosts[name].InScope() }
