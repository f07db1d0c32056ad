package replace

import (
	"context"
	"fmt"
	"strings"
	"time"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// DefaultNotReadyFor is how long a Node must not have been Ready before its worker is replaced.
const DefaultNotReadyFor = 10 * time.Minute

// repairStep is what one run of Unhealthy knows beyond its host.
type repairStep struct {
	deleted bool     // the host's machine no longer exists
	skip    []string // other workers with a problem, which the run leaves unchanged
}

// Unhealthy replaces the workers whose machine is gone or whose Node has not been Ready for the given time, one at a time.
// It returns a nil result if there is none.
func Unhealthy(ctx context.Context, s session.Session, notReadyFor time.Duration, allowRemove []string) (*run.Result, error) {
	if _, err := s.Keys(); err != nil {
		return nil, err
	}
	s.State.Emergency = true
	r := newRolling(s, command.Replace, allowRemove)
	return r.unhealthy(ctx, func() (diagnosis, error) { return r.diagnose(ctx, notReadyFor) })
}

// unhealthy diagnoses the cluster again before each replacement, because the prompt and earlier replacements take time in
// which workers can recover or fail.
func (r rolling) unhealthy(ctx context.Context, diagnose func() (diagnosis, error)) (result *run.Result, err error) {
	d, err := diagnose()
	if err != nil {
		return nil, err
	}
	var steps []rollStep
	for _, p := range d.problems {
		if !p.due {
			r.Warnf("repair", "%s is not replaced: %s", p.host, p.reason)
			continue
		}
		change := provision.Change{Verb: provision.Replace, Kind: "host", Name: p.host, Detail: p.reason}
		steps = append(steps, rollStep{spec: inZones(r.Spec, d.zones), change: change, zone: d.zones[p.host]})
	}
	if err := r.confirm(ctx, steps, "these workers are not drained; their pods are deleted after their machines"); err != nil {
		return nil, err
	}
	for _, step := range steps {
		if d, err = diagnose(); err != nil {
			return nil, err
		}
		request, due := d.replacement(step.change.Name)
		if !due {
			r.Warnf("repair", "%s is not replaced: it has recovered", step.change.Name)
			continue
		}
		if result, err = r.runStep(ctx, step, request); err != nil {
			return nil, err
		}
	}
	if begun, err := r.State.Replacement(); err != nil || !begun.Unhealthy {
		return result, err
	}
	return result, r.finish(ctx)
}

// diagnose plans like up and finds the workers with a problem. It returns an error if a repair is due but not safe.
func (r rolling) diagnose(ctx context.Context, notReadyFor time.Duration) (diagnosis, error) {
	plan, err := run.Inspect(ctx, r.Session, baseIntent(r.command, r.allowRemove), check.Blocking)
	if err != nil {
		return diagnosis{}, err
	}
	defer plan.Close()
	if plan.Observed.Nodes == nil {
		return diagnosis{}, unhealthyControlPlane(r.Spec.Path, "the Kubernetes API did not list the Nodes")
	}
	begun, err := r.State.Replacement()
	if err != nil {
		return diagnosis{}, err
	}
	d := examine(plan, begun, nil, time.Now(), notReadyFor)
	if p, ok := r.Provider.(provision.DeletionChecker); ok && len(d.problems) > 0 {
		deleted, err := p.Deleted(ctx, r.Spec, d.hosts(func(problem) bool { return true }))
		if err != nil {
			return diagnosis{}, err
		}
		d = examine(plan, begun, deleted, time.Now(), notReadyFor)
	}
	if len(d.hosts(func(p problem) bool { return p.due || p.unregistered })) == 0 {
		return d, nil
	}
	if err := plan.OtherRun(ctx); err != nil { // It may be restarting or adding these workers.
		return diagnosis{}, err
	}
	_, canDelete := r.Provider.(provision.Discarder)
	return d, repairable(plan, d, canDelete)
}

// repairable returns nil if the workers that are due may be replaced.
func repairable(r *run.Run, d diagnosis, canDelete bool) error {
	c := r.Model()
	path, due := c.Spec.Path, d.hosts(func(p problem) bool { return p.due })
	if why := controlPlaneProblem(r); why != "" {
		return unhealthyControlPlane(path, why)
	}
	var reasons []string
	for _, p := range d.problems {
		if p.failed {
			reasons = append(reasons, fmt.Sprintf("%s (%s)", p.host, p.reason))
		}
	}
	if !canDelete || len(due) == 0 {
		return remedy.With(remedy.Refuse("cannot repair these workers automatically: %s", prose.Few(reasons)),
			remedy.Do("check each machine, and then run").Run("clusterctl", "replace", path, "HOST"))
	}
	if failed, all := len(reasons), len(c.Awake(c.Inventory.Workers())); failed > 1 && 3*failed > all {
		return remedy.With(remedy.Refuse("no worker is replaced, because %d of %d workers are unhealthy, which is more than a third: %s", failed, all, prose.Few(reasons)),
			remedy.Do("check the network and the cloud's status").Then("to replace one worker anyway").Run("clusterctl", "replace", path, "HOST", "--force"))
	}
	if changes := changesBeside(r, d.hosts(func(problem) bool { return true })); len(changes) > 0 {
		return remedy.With(remedy.Refuse("no worker is replaced, because the cluster differs from the spec: %s", prose.Few(changes)),
			remedy.Do("apply or revert these changes first").Then("to review them").Run("clusterctl", "plan", path))
	}
	return nil
}

func unhealthyControlPlane(path, why string) error {
	return remedy.With(remedy.Refuse("no worker is replaced, because the control plane is unhealthy: %s", why),
		remedy.Do("repair the control plane first").Then("to find the cause").Run("clusterctl", "doctor", path))
}

// keepsData refuses to delete local volumes with a machine that still exists. It allows everything if step is nil.
func (step *repairStep) keepsData(r *run.Run, host string) error {
	if step == nil || step.deleted {
		return nil
	}
	var lost []string
	for _, f := range r.Findings {
		if f.Check == "local-volumes" && f.Host == host && f.Blocks() {
			lost = append(lost, f.Message)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	return remedy.With(remedy.Refuse("%s", strings.Join(lost, "; ")), remedy.Do("repair the machine, or delete it with its data at the provider"))
}

// interrupted reports whether a record belongs to an unfinished repair of the host.
func interrupted(begun state.Replacement, host string) bool {
	return begun.Unhealthy && begun.Host == host
}
