package run

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
)

// AutoscaledKind is the kind of the changes that concern the autoscaler's hosts.
const AutoscaledKind = "autoscaled host"

// scales reports whether a run deals with the autoscaler. Hosts are not stopped while an adoption can be rolled back.
func (r *Run) scales(c *cluster.Model) bool {
	return (c.Scaling != nil || c.HasAutoscaler()) && !r.Intent.Wholesale && c.Adoption == nil
}

// planStandby adds the outdated autoscaled hosts to a plan. The steps of a standby host are known only after its start.
func (r *Run) planStandby() error {
	c := r.Model()
	if !r.scales(c) || c.Scaling == nil {
		return nil
	}
	outdated, err := c.Outdated()
	for _, h := range c.Known().Workers() {
		a, autoscaled := c.Spec.Autoscaled(h.Name)
		change := provision.Change{Verb: provision.Start, Kind: AutoscaledKind, Name: h.Name}
		switch {
		case !autoscaled && c.OnStandby(h.Name) && (!c.Spec.Spec.Provider.MakesHosts() || c.LeaveWith(h.Name) == nil):
			change.Detail = "it is no longer autoscaled"
		case !slices.Contains(outdated, h.Name):
			continue
		case !r.Intent.Whole() || slices.Contains(c.Untouched, h.Name):
			r.Notef("the autoscaler will not start %s until a complete run has updated it", h.Name)
			continue
		case c.OnStandby(h.Name):
			change.Detail = fmt.Sprintf("to update it and stop it again, at most %d of its pool at a time", a.MaxAwake)
		case c.Hosts[h.Name].Online() && !r.HasSteps(h.Name):
			change.Verb, change.Detail = provision.Update, "record it as up to date"
		default:
			continue
		}
		r.Machines = append(r.Machines, change)
	}
	return err
}

// noteAutoscaled says what a scale-down may do to each running host that the run hands to the autoscaler.
func (r *Run) noteAutoscaled(ctx context.Context) {
	c := r.Env.Cluster
	for _, a := range c.Spec.AutoscaledHosts() {
		if c.Scaled(a.Name).Phase != "" || !c.Hosts[a.Name].NodeReady || r.Intent.operation() != check.Up {
			continue
		}
		note, evicted := fmt.Sprintf("the autoscaler may drain and stop %s from now on", a.Name), sets.New[string]()
		pods, err := kube.NodePods(ctx, r.Env.Kube, a.Name)
		for _, p := range pods {
			if owner := disruption.OwnerOf(&p); !kube.PodEnded(&p) && !slices.Contains([]string{"DaemonSet", "Node", "Pod"}, owner.Kind) {
				evicted.Insert(owner.String())
			}
		}
		if err != nil {
			note += " (" + err.Error() + ")"
		} else if len(evicted) > 0 {
			note += "; that evicts the pods of " + strings.Join(sets.List(evicted), ", ")
		}
		r.Notes = append(r.Notes, remedy.Problem{Cause: note})
	}
}

// pauseScaling precedes the provider's changes, which may take away the autoscaler's right to start a host.
func (r *Run) pauseScaling(ctx context.Context) error {
	if c := r.Model(); !r.Changes() || !r.scales(c) || c.Scaling == nil {
		return nil
	}
	if err := r.Reconnect(); err != nil {
		return err
	}
	defer r.Close()
	for _, change := range r.Machines {
		if change.NeedsPower {
			r.standby.Needed = append(r.standby.Needed, change.Name)
		}
	}
	return r.standby.Begin(ctx, r.Env, r.Intent.Whole(), r.Screen)
}

// updateStandby repeats the runbook for each further batch of outdated standby hosts.
func (r *Run) updateStandby(ctx context.Context) error {
	for {
		if err := r.Env.Guard.Finish(ctx, "verify"); err != nil {
			return err
		}
		again, skipped, err := r.standby.Next(ctx, r.Env, r.Screen)
		if err != nil || !again {
			r.Skipped = append(r.Skipped, skipped...)
			return err
		}
		if err := r.Recheck(ctx, nil); err != nil {
			return err
		}
		if err := r.walk(ctx); err != nil {
			return err
		}
	}
}
