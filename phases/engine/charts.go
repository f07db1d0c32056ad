package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/helm"
	"clusterctl/phases/engine/apply"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
)

func isRelease(r resource.Resource) bool { return r.Key().Kind == resource.KindRelease }

// applyAPISteps gives the steps of releases to Helm, and applies the others.
func (e *Env) applyAPISteps(ctx context.Context, phase string, steps []plan.Step, to event.Sink, done func(plan.Step)) error {
	if e.Guard != nil && onlyNodes(steps) { // A run without a guard follows a restore, which has disrupted the workloads.
		return e.updateNodes(ctx, phase, steps, to, done)
	}
	i := slices.IndexFunc(steps, func(s plan.Step) bool {
		gone, _ := s.Want.(resource.NoObject)
		return isRelease(s.Want) || gone.IsRelease()
	})
	if i < 0 {
		return apply.Cluster(ctx, e.Kube, phase, steps, to, done)
	}
	err := apply.Cluster(ctx, e.Kube, phase, steps[:i], to, done)
	if err != nil {
		return err
	}
	installer := helm.Installer{API: e.Kube, Kubernetes: e.Cluster.Spec.Spec.Kubernetes.Version, Obsolete: e.Cluster.Obsolete, Phase: phase, Events: to}
	if e.keepsObsolete {
		installer.Obsolete = nil
	}
	end := i + 1
	switch r := steps[i].Want.(type) {
	case resource.NoObject:
		err = installer.Uninstall(ctx, r)
	case resource.Release:
		err, end = e.syncRelease(ctx, installer, r), len(steps) // the rest of its wave is its hooks and objects
	}
	if err != nil {
		return fmt.Errorf("cannot %s: %w", steps[i].Describe(), err)
	}
	for _, s := range steps[i:end] {
		done(s)
	}
	return e.applyAPISteps(ctx, phase, steps[end:], to, done)
}

// syncRelease deploys a release, and replaces its predicted objects with the deployed ones for the gates that follow.
func (e *Env) syncRelease(ctx context.Context, installer helm.Installer, r resource.Release) error {
	var before []resource.Resource
	addons := e.Addons()
	for n, a := range addons {
		i := slices.IndexFunc(a.Objects, func(o resource.Resource) bool { return o.Key() == r.Key() })
		if i < 0 {
			before = append(before, a.Objects...)
			continue
		}
		deployed, err := installer.Sync(ctx, r, append(before, a.Objects[:i]...))
		addons[n].Objects = slices.Concat(a.Objects[:i+1], deployed)
		e.deployed = addons
		return err
	}
	return errors.New("internal error: the Helm release is not in the plan")
}
