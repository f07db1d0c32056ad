package run

import (
	"context"
	"slices"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/prose"
)

// planLater adds the impact of the command's later runs to that of this one.
func (r *Run) planLater(ctx context.Context) {
	later := r.Intent.Later(ctx, r)
	if more := session.Beyond(later.OfSteps, r.impact().OfSteps); len(more) > 0 {
		r.Notef("later runs of the command also do this: %s", prose.AtMost(20, more))
	}
	r.later = later
}

// Foresee returns the impact of an intent that leads from the present cluster to the end of the command. A failure must not
// block an emergency, so it only leaves the impact incomplete.
func (r *Run) Foresee(ctx context.Context, last Intent) *session.Impact {
	impact, err := r.impactOf(ctx, last)
	if why := err; why != nil && last.Addons == ApplyValidAddons {
		last.Addons = KeepAddons
		if impact, err = r.impactOf(ctx, last); err == nil {
			r.Note(pendingAddons(r.Session, why))
		}
	}
	if err != nil {
		r.Notef("cannot determine the impact of the command's later runs: %v", err)
		return &session.Impact{Incomplete: true}
	}
	return impact
}

// impactOf plans another intent against the present cluster. Only another runbook needs a survey of its own. If this machine
// lacks a binary for that plan, the finding blocks this run too.
func (r *Run) impactOf(ctx context.Context, intent Intent) (*session.Impact, error) {
	other := &Run{Session: r.Session, Intent: intent, Observed: r.Observed}
	if err := other.prepare(ctx, r.Model().Inventory); err != nil {
		return nil, err
	}
	if r.Intent.Runbook != nil {
		defer other.Close()
		err := other.Reconnect()
		if err == nil {
			other.Observed, err = other.Survey(ctx, r.Absent)
		}
		if err != nil {
			return nil, err
		}
	}
	c, err := cluster.Resolve(other.Model().Desired, other.Observed, other.Model().Request)
	if err != nil {
		return nil, err
	}
	c = c.Excluding(slices.DeleteFunc(c.Inventory.Names(), func(name string) bool { return !r.LeftOut(name) })...)
	other.Prepared.Cluster = c
	if other.Planned, err = engine.Plan(c, intent.runbook(), c.Facts); err != nil {
		return nil, err
	}
	r.Findings = append(r.Findings, check.Unsendable(other.Planned, r.Bundles.Opened()...)...)
	out := other.impact()
	out.Incomplete = false // This run judges the survey.
	return out, nil
}

// addLater adds the impact of a command's later runs to that of its first.
func addLater(to, later *session.Impact) {
	to.Restarts, to.Stops = mergeInterruptions(to.Restarts, later.Restarts), mergeInterruptions(to.Stops, later.Stops)
	to.Drains, to.DeletedData, to.OfSteps = union(to.Drains, later.Drains), union(to.DeletedData, later.DeletedData), union(to.OfSteps, later.OfSteps)
	to.OfContent = union(to.OfContent, later.OfContent)
	to.Withdrawals = slices.Concat(to.Withdrawals, later.Withdrawals)
	if len(to.APIDowntime) == 0 {
		to.APIDowntime = later.APIDowntime
	}
	to.Incomplete = to.Incomplete || later.Incomplete
}

func mergeInterruptions(list, more []session.Interruption) []session.Interruption {
	for _, in := range more {
		if i := slices.IndexFunc(list, func(o session.Interruption) bool { return o.Component == in.Component }); i >= 0 {
			list[i].Hosts = union(list[i].Hosts, in.Hosts)
		} else {
			list = append(list, in)
		}
	}
	return list
}

// union appends the items that a list lacks.
func union[T comparable](list, more []T) []T {
	list = slices.Clone(list)
	for _, item := range more {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
