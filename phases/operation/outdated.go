package operation

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/state"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Roll holds the options of a rolling replacement.
type Roll struct {
	NoSurge bool // drain workers without adding a temporary worker first
}

// rollStep is one run of a rolling replacement.
type rollStep struct {
	spec   *spec.Cluster
	change provision.Change // the host that is replaced, or the temporary worker that is created
}

// ReplaceOutdated replaces every host whose machine differs from the spec, one at a time. Each replacement is a run of
// its own, with all checks and gates. It returns a nil result if no host differs.
func (o *Operation) ReplaceOutdated(ctx context.Context, roll Roll) (*Result, error) {
	if _, err := o.keys(); err != nil {
		return nil, err
	}
	return o.roll(ctx, roll, (*Operation).ReplaceHost, (*Operation).Up)
}

// roll implements ReplaceOutdated with the given runs.
func (o *Operation) roll(ctx context.Context, roll Roll, replace, up func(*Operation, context.Context) (*Result, error)) (*Result, error) {
	changes, err := o.Provider.Preview(ctx, o.Spec)
	if err != nil {
		return nil, err
	}
	inv, err := o.Provider.Inventory(ctx, o.Spec)
	if err != nil {
		return nil, err
	}
	begun, err := o.State.Replacement()
	if err != nil {
		return nil, err
	}
	steps := rollSteps(o.Spec, inv, changes, begun, roll)
	if len(steps) == 0 && begun == (state.Replacement{}) {
		return nil, nil
	}
	final := *o
	if len(steps) > 0 {
		if err := o.confirmRoll(ctx, steps); err != nil {
			return nil, err
		}
		final.Person = confirmed{o.Person}
	}
	for i, step := range steps {
		if step.change.Verb == provision.Create && slices.ContainsFunc(steps[:i], func(s rollStep) bool { return s.spec == step.spec }) {
			continue // an earlier run with the same spec has created all temporary workers
		}
		if err := o.State.SaveReplacement(state.Replacement{Host: step.change.Name, Spec: o.Spec.Hash}); err != nil {
			return nil, err
		}
		run := final
		run.Spec, run.Replace = step.spec, Replacement{Host: step.change.Name, Force: true}
		_, err := replace(&run, ctx)
		run.Close()
		if err != nil {
			return nil, fmt.Errorf("cannot %s %s: %w", step.change.Verb, step.change.Name, err)
		}
	}
	// Only the temporary workers remain to be removed.
	if err := o.State.SaveReplacement(state.Replacement{Spec: o.Spec.Hash}); err != nil {
		return nil, err
	}
	defer final.Close()
	result, err := up(&final, ctx)
	if err != nil {
		return result, err
	}
	return result, o.State.FinishReplacement()
}

// rollSteps orders the replacements: the interrupted one, etcd and control-plane hosts, a temporary worker for each pool
// with outdated workers, and the workers.
func rollSteps(s *spec.Cluster, inv inventory.Inventory, changes []provision.Change, begun state.Replacement, roll Roll) []rollStep {
	byHost := map[string]provision.Change{}
	for _, c := range changes {
		if c.Kind == "host" {
			byHost[c.Name] = c
		}
	}
	// The record alone is no reason to delete a machine that matches an edited spec.
	if c, ok := byHost[begun.Host]; ok && c.Verb != provision.Replace && (c.Verb != provision.Keep || begun.Spec == s.Hash) {
		if _, named := inv.Get(c.Name); named {
			byHost[c.Name] = provision.Change{Verb: provision.Replace, Kind: "host", Name: c.Name, Detail: "an earlier replacement was interrupted"}
		}
	}
	outdated := slices.DeleteFunc(slices.Clone(inv.Hosts), func(h inventory.Host) bool { return byHost[h.Name].Verb != provision.Replace })
	surged := *s
	surged.Spec.Workers = slices.Clone(s.Spec.Workers)
	var first, planes, temporary, workers []rollStep
	for i, pool := range s.Spec.Workers {
		if roll.NoSurge || !slices.ContainsFunc(outdated, func(h inventory.Host) bool { return h.Role == inventory.Worker && h.Pool == pool.Name }) {
			continue
		}
		name := s.HostName(pool.Name, pool.Replicas+1)
		surged.Spec.Workers[i].Replicas++
		if _, exists := byHost[name]; !exists || name == begun.Host {
			temporary = append(temporary, rollStep{&surged, provision.Change{Verb: provision.Create, Kind: "host", Name: name, Detail: "temporary, removed at the end"}})
		}
	}
	for _, h := range outdated {
		step := rollStep{&surged, byHost[h.Name]}
		if h.Role != inventory.Worker {
			step.spec = s
		}
		switch {
		case h.Name == begun.Host:
			first = append(first, step)
		case h.Role != inventory.Worker:
			planes = append(planes, step)
		default:
			workers = append(workers, step)
		}
	}
	return slices.Concat(first, planes, temporary, workers)
}

func (o *Operation) confirmRoll(ctx context.Context, steps []rollStep) error {
	plan := Plan{Cluster: o.Spec.Metadata.Name, Whole: true}
	var names []string
	for _, step := range steps {
		plan.Provider = append(plan.Provider, step.change)
		if step.change.Verb == provision.Replace {
			names = append(names, step.change.Name)
		} else {
			plan.Notes = []string{string(remedy.Text("if the cloud has no room for a temporary worker, add --no-surge"))}
		}
	}
	plan.Notes = append(plan.Notes, "each replacement also applies the other changes in the spec")
	if err := o.Person.ShowPlan(plan); err != nil {
		return err
	}
	return o.Person.Confirm(ctx, fmt.Sprintf("Replace %s in cluster %q, one at a time?", strings.Join(names, ", "), o.Spec.Metadata.Name))
}

// confirmed is a person who has approved all runs of a rolling replacement.
type confirmed struct{ Person }

func (confirmed) Confirm(context.Context, string) error { return nil }
