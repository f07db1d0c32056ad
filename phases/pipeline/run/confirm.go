package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/standby"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// confirm shows the plan and the findings. It returns nil if nothing blocks the run and the operator agrees.
func (r *Run) confirm(ctx context.Context) error {
	if phase := r.Intent.Phase; phase != "" && len(r.Path.Stops) > 0 {
		return remedy.With(remedy.Refuse("--phase %s cannot be used during an upgrade, which must run its phases in order", phase),
			remedy.Do("run all phases, or pause after this one").Run("clusterctl", "upgrade", r.Spec.Path, "--pause-after", phase))
	}
	r.ReportPlan()
	if err := r.cutAtPause(); err != nil {
		return err
	}
	if r.Changes() || r.Verdict() != nil { // A survey in the middle of another run justifies neither a plan nor a refusal.
		if err := cmp.Or(r.OtherRun(ctx), ctx.Err()); err != nil {
			return err
		}
	}
	impossible := slices.ContainsFunc(r.Refusals, func(f finding.Finding) bool { return f.Code == "topology" })
	if r.Intent.Later != nil && r.Verdict() == nil {
		r.planLater(ctx)
	}
	changes := r.HasPlan() || len(r.later.Effects()) > 0
	if changes && !impossible && (r.Verdict() == nil || r.Unsure() == nil) { // Otherwise, the plan only hides the cause.
		if err := r.Operator.ShowPlan(r.Plan()); err != nil {
			return err
		}
	}
	stale := r.Intent.Reviewed.check(r)
	if stale == nil {
		r.Findings = append(r.Findings, r.Intent.Reviewed.unneeded(r)...)
	}
	if err := errors.Join(r.Operator.ShowFindings(r.Findings), r.Permitted()); err != nil {
		return err
	}
	if stale != nil || !changes {
		return stale
	}
	if err := r.Deadline.Check("the run"); err != nil {
		return err
	}
	return r.ask(ctx, cmp.Or(r.Intent.Question, fmt.Sprintf("Make these changes to cluster %q?", r.Name())))
}

// ask prompts unless the operator has already confirmed the command with this impact.
func (r *Run) ask(ctx context.Context, question string) error {
	return r.Approve(ctx, r.impact(), question, r.Intent.Confirmed)
}

// OtherRun returns a *state.LockedError if another command holds the lock on this machine or on a host that has responded.
func (r *Run) OtherRun(ctx context.Context) error {
	inv := r.pooled
	inv.Hosts = slices.DeleteFunc(slices.Clone(inv.Hosts), func(h inventory.Host) bool {
		_, responded := r.Observed.Reports[h.Name]
		return !responded || r.pool == nil
	})
	return r.Busy(ctx, r.pool, inv)
}

// cutAtPause drops the part of the plan that follows the intent's pause.
func (r *Run) cutAtPause() error {
	after := r.Intent.PauseAfter
	if after == "" {
		return nil
	}
	cut, ok := engine.Until(r.Model(), r.Planned, after)
	if !ok {
		var names []string
		for _, p := range r.Planned {
			names = append(names, p.Phase.Name)
		}
		return remedy.Refuse("--pause-after %s: no host or phase has this name; the hosts are %s; the phases are %s",
			after, prose.Few(r.Model().Inventory.Names()), strings.Join(names, ", "))
	}
	r.Planned = cut
	return nil
}

// Recheck surveys the hosts under the lock, repeats the blocking checks and plans again. Hosts in absent are not probed.
// A plan that goes beyond the confirmed one needs another confirmation.
func (r *Run) Recheck(ctx context.Context, absent map[string]cluster.HostCondition) error {
	confirmed := *r
	err := r.Screen.Phase("preflight", "check all hosts", func() error {
		seen, err := r.SurveyLocked(ctx, absent, "preflight", r.Screen)
		if err != nil {
			return err
		}
		r.Absent, r.Notes = absent, nil
		if err := r.evaluate(ctx, seen, check.Blocking); err != nil {
			return err
		}
		r.State.Emergency = r.emergency()
		r.ReportPlan()
		if err := cmp.Or(r.cutAtPause(), r.Permitted()); err != nil || !r.scales(r.Env.Cluster) || r.Env.Cluster.Scaling == nil {
			return err
		}
		return standby.MarkOutdated(ctx, r.Env, r.Screen)
	})
	if err != nil {
		return err
	}
	return r.reconfirm(ctx, &confirmed)
}

// reconfirm prompts if the plan has steps that the confirmed one lacks. A saved plan or a limit of the impact refuses them.
func (r *Run) reconfirm(ctx context.Context, confirmed *Run) error {
	if err := cmp.Or(r.Intent.Reviewed.check(r), r.CheckImpact(r.impact())); err != nil || r.Intent.Reviewed != nil {
		return err
	}
	var texts []string
	for _, s := range r.beyond(confirmed) {
		texts = append(texts, s.Describe())
	}
	if len(texts) == 0 {
		return nil
	}
	if err := r.ReadContents(ctx); err != nil {
		return err
	}
	r.Screen.Warn("preflight", "the cluster has changed since the plan was made; the plan now also includes: "+prose.Few(texts), nil)
	return r.Screen.Aside(func() error {
		if err := r.Operator.ShowPlan(r.Plan()); err != nil {
			return err
		}
		return r.ask(ctx, fmt.Sprintf("Continue with this plan for cluster %q?", r.Name()))
	})
}

// beyond returns the steps that an earlier plan lacks, on the hosts that it has surveyed. A confirmed restart covers a start.
func (r *Run) beyond(earlier *Run) []plan.Step {
	type change struct {
		key  resource.Key
		verb plan.Verb
	}
	known := map[change]bool{}
	for s := range engine.Each(earlier.Planned) {
		known[change{s.Key, s.Verb}] = true
		if s.Verb == plan.Restart {
			known[change{s.Key, plan.Start}] = true
		}
	}
	var out []plan.Step
	for s := range engine.Each(r.Planned) {
		host := HostOf(s)
		if s.Key.Kind == resource.KindNoPods {
			host = s.Key.Name
		}
		surveyed := !earlier.Absent[host].Absent() && (earlier.Condition(host) != cluster.Standby || host == r.Model().Replace.Host)
		if surveyed && !known[change{s.Key, s.Verb}] && !known[change{s.Key, plan.Check}] {
			out = append(out, s)
		}
	}
	return out
}
