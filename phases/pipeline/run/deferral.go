package run

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hashicorp/go-version"

	"clusterctl/components/bundle"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// This file keeps a run with Intent.Deferral from applying a removal or an upgrade that is pending in the spec.

// spareMachines takes the machines that only up may delete out of the plan: those of deferred hosts, of workers and of
// hosts with volumes. Other control-plane and etcd machines are deleted, because they could return with the old data.
func (r *Run) spareMachines() {
	c := r.Model()
	for _, name := range check.DeletedMachines(r.Machines) {
		member := func(l cluster.Leaver) bool { return l.Host.Name == name && l.Host.Role != inventory.Worker }
		if !c.Deferral.Limits(name) || slices.ContainsFunc(c.Departing(), member) && !check.HoldsVolumes(r.Findings, name) {
			continue
		}
		r.spared, r.Machines = append(r.spared, name), slices.Clone(r.Machines)
		for i, change := range r.Machines {
			if change.Verb == provision.Delete && change.BelongsTo(name) {
				r.Machines[i].Verb = provision.Keep
			}
		}
	}
}

// noteDeferral says which removals the run leaves pending, and why it needs the others.
func (r *Run) noteDeferral() {
	c := r.Model()
	later := func(action string) remedy.Steps {
		return remedy.Do("to %s", action).Run("clusterctl", "up", c.Spec.Path)
	}
	for _, l := range c.Leaving {
		name := l.Host.Name
		if l.Deferred {
			r.Note(remedy.Problemf("%s is no longer in the spec, but this command leaves it in the cluster", name).With(later("remove it")))
			continue
		}
		if c.LocksOut(l.Host) && !l.Cleaned {
			r.Notef("%s must leave the cluster, because a host that is not in the spec does not receive the new keys", name)
		}
		if slices.Contains(r.spared, name) {
			r.Note(remedy.Problemf("the machine of %s is kept with its disks", name).With(later("delete it")))
		}
	}
}

// atRunningVersion replaces a run that would upgrade the cluster with one whose spec has the running version. If that is
// impossible, it sets ForcedUpgrade, and the impact shows the upgrade.
func (r *Run) atRunningVersion(ctx context.Context, intent Intent, checks Checks) (*Run, error) {
	why := errors.New("the upgrade has already begun, or the bundle has newer components")
	running, emulating := r.Model().ServedVersion()
	s := withVersion(r.Session, running, emulating)
	s.Spec.Spec.Workers = r.Model().RunningPools(running)
	samePools := maps.Equal(s.Spec.HeldPools(r.Model().Release.Of("kubelet").Kubernetes), r.Model().HeldPools())
	if wanted := r.Spec.Spec; running != "" && (running != wanted.Kubernetes.Version || emulating != wanted.UpgradePolicy.Emulate || !samePools) {
		r.Close()
		held, err := inspectValidAddons(ctx, s, intent, checks)
		if why = err; err == nil {
			if r.Verdict() != nil || held.Verdict() == nil {
				held.Note(keptVersion(s, running))
				return held, nil
			}
			why = held.Verdict()
			held.Close()
		}
		if r, err = inspectValidAddons(ctx, r.Session, intent, checks); err != nil {
			return nil, err
		}
	}
	r.ForcedUpgrade = why
	r.Notef("this command cannot keep the running versions, so the hosts that it changes get those of the spec; %v", why)
	return r, nil
}

// lacksBundleOfUpgrade reports whether err is about the missing bundle of a pending upgrade, and returns the version of the
// last run.
func lacksBundleOfUpgrade(s session.Session, err error) (applied string, lacks bool) {
	if !errors.As(err, new(*bundle.NotBuiltError)) {
		return "", false
	}
	id, _, err := s.State.Identity()
	if err != nil || len(id.Bundles) == 0 {
		return "", false
	}
	from, fromErr := version.NewSemver(id.Bundles[0].Kubernetes)
	to, toErr := version.NewSemver(s.Spec.Spec.Kubernetes.Version)
	return id.Bundles[0].Kubernetes, fromErr == nil && toErr == nil && from.LessThan(to)
}

// withVersion returns a session whose spec has another Kubernetes version.
func withVersion(s session.Session, kubernetes string, emulate bool) session.Session {
	s.Spec = new(*s.Spec)
	s.Spec.Spec.Kubernetes.Version, s.Spec.Spec.UpgradePolicy.Emulate = kubernetes, emulate
	return s
}

func keptVersion(s session.Session, kubernetes string) remedy.Problem {
	return remedy.Problemf("this command keeps Kubernetes %s, and leaves the spec's version pending", kubernetes).With(remedy.Do("to apply it").Run("clusterctl", "up", s.Spec.Path))
}
