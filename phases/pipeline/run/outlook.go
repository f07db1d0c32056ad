package run

import (
	"context"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/withdrawal"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
)

// Outlook is what a command does after its first run. The impact of that run includes it, so one prompt covers the command.
type Outlook struct {
	Last         *Intent // leads from the present cluster to the end of the command; may be nil
	RestartsPods bool
	Withdrawals  []withdrawal.Withdrawal
}

// foresee returns the impact of the intent's outlook. A failure must not block an emergency, so it only leaves the impact
// incomplete.
func (r *Run) foresee(ctx context.Context) *session.Impact {
	o := r.Intent.Outlook
	out := &session.Impact{}
	if o.Last != nil {
		var err error
		if out, err = r.impactOf(ctx, *o.Last); err != nil {
			r.Notef("cannot determine the impact of the command's later runs: %v", err)
			out = &session.Impact{Incomplete: true}
		}
	}
	if o.RestartsPods {
		c := r.Model()
		pods := session.Interruption{Component: "pods"}
		for _, h := range c.InScope(c.Inventory.Nodes()) {
			pods.Hosts = append(pods.Hosts, h.Name)
		}
		out.Restarts = append(out.Restarts, pods)
	}
	out.Withdrawals = append(out.Withdrawals, o.Withdrawals...)
	if more := session.Beyond(out.OfSteps, r.impact().OfSteps); len(more) > 0 {
		r.Notef("later runs of the command also do this: %s", prose.AtMost(20, more))
	}
	return out
}

// impactOf plans another intent against the present cluster. Only another runbook needs a survey of its own.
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
	out := other.impact()
	out.Incomplete = false // This run judges the survey.
	for s := range engine.Each(other.Planned) {
		added := slices.ContainsFunc(out.Added, func(h inventory.Host) bool { return h.Name == s.Key.Host })
		if intent.KeyChange.Apply != nil && s.Key.Kind == resource.KindUnit && s.Verb == plan.Start && !s.OnlyRereads() && !added {
			s.Verb = plan.Restart // The first run starts the unit, and a later stage may restart it.
			addInterruption(out, s)
		}
	}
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
