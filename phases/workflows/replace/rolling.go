package replace

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// rolling replaces several hosts, one at a time, after one confirmation.
type rolling struct {
	session.Session
	command     command.Command
	allowRemove []string

	// These functions run the steps. Tests replace them.
	replace   func(context.Context, session.Session, run.Intent, Request) (*run.Result, error)
	reconcile func(context.Context, session.Session, run.Intent) (*run.Result, error)
}

func newRolling(s session.Session, c command.Command, allowRemove []string) rolling {
	return rolling{s, c, allowRemove, replaceHost, run.Reconcile}
}

// rollStep is one run of a rolling replacement.
type rollStep struct {
	spec   *spec.Cluster
	change provision.Change // the host that is replaced, or the temporary worker that is created
	zone   string           // of a worker; empty if the provider has no zones
	surged bool             // spec includes the temporary workers
}

// confirm shows all steps, and asks once.
func (r rolling) confirm(ctx context.Context, steps []rollStep, note string) error {
	if len(steps) == 0 {
		return nil
	}
	plan := session.Plan{Cluster: r.Name(), Whole: true, Impact: r.impact(steps)}
	var names []string
	for _, step := range steps {
		plan.Provider = append(plan.Provider, step.change)
		if step.change.Verb == provision.Replace && slices.Contains(r.Spec.HostNames(), step.change.Name) {
			names = append(names, step.change.Name)
		} else {
			plan.Notes = remedy.Notes(remedy.Do("if the cloud has no room for a temporary worker, add --no-surge").String())
		}
	}
	plan.Notes = append(plan.Notes, remedy.Problem{Cause: note})
	if err := r.Operator.ShowPlan(plan); err != nil {
		return err
	}
	return r.Approve(ctx, plan.Impact, fmt.Sprintf("Replace %s in cluster %q, one at a time?", strings.Join(names, ", "), r.Name()), false)
}

// impact returns what the steps do to their own hosts. A run that affects anything else prompts again.
func (r rolling) impact(steps []rollStep) *session.Impact {
	out := &session.Impact{}
	last, _, _ := r.State.Inventory() // Without it, each host counts as a worker.
	for _, step := range steps {
		h, known := last.Get(step.change.Name)
		if !known {
			h = inventory.Host{Name: step.change.Name, Role: inventory.Worker}
		}
		if step.change.Verb == provision.Create {
			out.Added, out.Removed = append(out.Added, h), append(out.Removed, h)
		} else {
			out.Replaced = append(out.Replaced, h)
		}
		if r.command == command.ReplaceOutdated && h.Role != inventory.Etcd {
			out.Drains = append(out.Drains, h.Name)
		}
		out.Stops = append(out.Stops, session.Interruption{Component: "all components", Hosts: []string{h.Name}})
		out.DeletedData = append(out.DeletedData, run.MachineData(h.Name))
		out.OfSteps = append(out.OfSteps, run.MachineEffect(step.change, nil))
		if h.Role == inventory.ControlPlane && len(last.ControlPlanes()) == 1 {
			out.APIDowntime = append(out.APIDowntime, h.Name+" is reinstalled")
		}
	}
	return out
}

// runStep applies a confirmed step. Its run records the step, so that an interrupted command repeats it.
func (r rolling) runStep(ctx context.Context, step rollStep, request Request) (*run.Result, error) {
	request.Host, request.AllowRemove = step.change.Name, r.allowRemove
	intent := baseIntent(r.command, r.allowRemove)
	intent.Confirmed = true
	intent.Begin = recording(state.Replacement{Host: request.Host, Spec: r.Spec.Hash, Zone: step.zone, Unhealthy: request.repair != nil})
	r.Spec = step.spec
	result, err := r.replace(ctx, r.Session, intent, request)
	if err != nil {
		return nil, fmt.Errorf("cannot %s %s: %w", step.change.Verb, request.Host, err)
	}
	return result, nil
}

// finish deletes the record of the replacement, unless another run has changed the state.
func (r rolling) finish(ctx context.Context) error {
	return r.Exclusively(ctx, session.LockRequest{}, func(context.Context, *session.Locked) error { return r.State.FinishReplacement() })
}
