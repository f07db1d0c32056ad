package run

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"clusterctl/components/release"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/preflight"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/upgrade"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
)

// inspect plans an intent with the spec as it is.
func inspect(ctx context.Context, s session.Session, intent Intent, checks Checks) (*Run, error) {
	if s.SpecError != nil && !intent.Diagnostic {
		return nil, s.SpecError
	}
	if intent.Primary {
		if err := errors.Join(s.Spec.Unworkable(), inputs.CheckProvider(s.Spec, s.State)); err != nil {
			return nil, err
		}
	}
	r := &Run{Session: s, Intent: intent}
	if err := r.planMachines(ctx); err != nil {
		return nil, err
	}
	if err := r.planHosts(ctx, checks); err != nil {
		r.Close()
		return nil, err
	}
	if r.mustKeepDefaults() {
		r.Close()
		intent.keepDefaults = true
		return inspect(ctx, s, intent, checks)
	}
	if err := r.planStandby(); err != nil {
		r.Close()
		return nil, err
	}
	if r.planOnlyInfrastructure() {
		r.Close() // The connections used a route that no longer exists.
	}
	if p, ok := s.Provider.(provision.Noter); ok {
		r.Notes = append(r.Notes, remedy.Notes(p.Notes()...)...)
	}
	return r, nil
}

// planMachines gets the provider's plan, and builds the desired state for its hosts.
func (r *Run) planMachines(ctx context.Context) error {
	changes, err := r.Provider.Preview(ctx, r.Spec)
	if err != nil {
		return err
	}
	inv, err := r.Inventory(ctx)
	if err != nil {
		return err
	}
	r.Machines, r.Absent = slices.Clone(changes), Absent(changes)
	if r.Intent.Machines != nil {
		r.Intent.Machines(r)
	}
	if len(r.Absent) > 0 {
		r.Notef("the plan assumes that nothing is installed on these hosts, which are not running yet: %s", strings.Join(slices.Sorted(maps.Keys(r.Absent)), ", "))
	}
	if err := r.prepare(ctx, inv); err != nil {
		return err
	}
	r.fresh = r.Prepared.Creates
	if r.Recipients, err = r.State.Recipients(); err != nil {
		return err
	}
	return r.planLoginKey()
}

// Absent returns the hosts that the provider has to create, start or take over.
func Absent(changes []provision.Change) map[string]cluster.HostCondition {
	conditions := map[provision.Verb]cluster.HostCondition{provision.Create: cluster.NotCreated, provision.Start: cluster.Stopped, provision.Adopt: cluster.Stopped}
	out := map[string]cluster.HostCondition{}
	for _, c := range changes {
		if condition, ok := conditions[c.Verb]; ok && c.Kind == "host" {
			out[c.Name] = condition
		}
	}
	return out
}

// planHosts surveys the hosts, plans their steps and runs the checks.
func (r *Run) planHosts(ctx context.Context, checks Checks) error {
	if err := r.Reconnect(); err != nil {
		return err
	}
	stage, stop := heartbeat(r.Notice)
	defer stop()
	stage("inspecting the hosts, etcd and the API")
	seen, err := r.Survey(ctx, r.Absent)
	if err != nil {
		return err
	}
	stage("running the checks")
	if err := r.evaluate(ctx, seen, checks); err != nil || r.Intent.Diagnostic { // Its plan is not shown.
		return err
	}
	if err := r.keepEncryptionKeys(ctx); err != nil {
		return err
	}
	if err := r.ReadContents(ctx); err != nil {
		return err
	}
	r.noteEstimate(ctx)
	r.withdrawals, r.detached = r.findWithdrawals(ctx), r.findDetached(ctx)
	return nil
}

// evaluate plans from a survey, and runs the host checks and the cluster checks.
func (r *Run) evaluate(ctx context.Context, seen cluster.Snapshot, checks Checks) error {
	if err := r.planWithoutDeadServers(seen); err != nil || r.refuseKubeadm() {
		return err
	}
	if err := r.excludeIsolated(); err != nil {
		return err
	}
	r.noteUndrained()
	if r.Intent.Review != nil {
		found, err := r.Intent.Review(ctx, r)
		if err != nil {
			return err
		}
		r.Findings = append(r.Findings, found...)
	}
	r.noteAutoscaled(ctx)
	r.repairs = r.repairs || r.isRepair()
	check.RelaxForRecovery(r.Intent.operation(), r.checkInput(), r.Findings)
	if err := r.excludeFailing(); err != nil {
		return err
	}
	unfinished, err := r.checkUnfinished()
	if err != nil {
		return err
	}
	r.noteUnfinished()
	found, err := checks(ctx, r.Intent.operation(), r.checkInput())
	r.Refusals = nil
	for _, f := range slices.Concat(unfinished, r.checkMissingSecrets(), found) {
		if f.IsRefusal() {
			r.Refusals = append(r.Refusals, f)
		} else {
			r.Findings = append(r.Findings, f)
		}
	}
	r.refuseNewHosts()
	r.spareMachines()
	r.noteDeferral()
	r.guardOlderCheckout()
	return err
}

// UseSurvey makes a survey the basis of the plan. It refuses an outdated state, and leaves out the unreachable workers.
func (r *Run) UseSurvey(seen cluster.Snapshot) error {
	r.Prepared.Cluster, r.Observed = r.Env.Cluster, seen
	if err := cluster.Older(r.Model(), r.Prepared.Turns, seen.Reports); err != nil {
		return err
	}
	r.noteAddons()
	if len(r.Intent.Skip) > 0 {
		r.use(r.Model().Excluding(r.Intent.Skip...))
	}
	r.excludeUnreachable()
	return nil
}

// planSteps turns a survey into the findings of the host checks and a plan.
func (r *Run) planSteps(seen cluster.Snapshot) (err error) {
	if err := r.UseSurvey(seen); err != nil {
		return err
	}
	c, policy := r.Model(), r.Intent.Policy
	r.Findings = append(preflight.Run(r.preflightInput()), r.Intent.Findings...)
	policy.Spec, policy.Emulate, policy.Held = r.Spec.Path, r.Spec.Spec.UpgradePolicy.Emulate, c.HeldHosts()
	policy.Running, policy.Emulating, policy.To, policy.Supported = c.Running, c.Emulating, c.Release, release.Supported()
	if r.Path, err = upgrade.Find(policy); err != nil {
		return session.WithCode("upgrade-path", err)
	}
	r.Notes = slices.Concat(r.Notes, r.Intent.Notes)
	r.noteSpec()
	r.noteSchedulable()
	r.noteLeavers()
	r.noteKept()
	r.noteDefaults()
	runbook := r.Intent.requested()
	if c.Deferral != nil && r.Unattended && len(c.Obsolete)+len(c.Remnants) > 0 && r.lackedRun() != nil {
		runbook = slices.DeleteFunc(runbook, func(p engine.Phase) bool { return p.Name == "obsolete" }) // A newer commit may have added them.
	}
	r.Planned, err = engine.Plan(c, runbook, c.Facts)
	return err
}

// planOnlyInfrastructure lets a run begin although no host responds, if the provider has to repair more than hosts.
// A deleted bastion or firewall rule makes all of them unreachable. They are surveyed after the repair.
func (r *Run) planOnlyInfrastructure() bool {
	repairs := slices.ContainsFunc(r.Machines, func(c provision.Change) bool {
		return c.Kind != "host" && slices.Contains([]provision.Verb{provision.Create, provision.Update, provision.Replace}, c.Verb)
	})
	c := r.Model()
	if !repairs || len(c.Where(c.Awake(c.Inventory.Hosts), func(s cluster.HostStatus) bool { return !s.Condition.Unreachable() })) > 0 {
		return false
	}
	for i, f := range r.Findings {
		if f.Check == finding.Reachable {
			r.Findings[i].Severity = finding.SeverityWarning
		}
	}
	r.Planned, r.Skipped, r.unreached = nil, nil, true
	r.Notes = remedy.Notes("no host is reachable, so this plan covers only the infrastructure; host changes will be planned after the infrastructure is repaired")
	return true
}

// surveyedAll reports whether the plan is based on a survey of every host.
func (r *Run) surveyedAll() bool { return len(r.Absent) == 0 && !r.unreached }
