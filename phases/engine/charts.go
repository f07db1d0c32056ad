package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/apply"
	"clusterctl/phases/cluster"
	"clusterctl/phases/helm"
	"clusterctl/phases/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

func isRelease(r resource.Resource) bool { return r.Key().Kind == resource.KindRelease }

// planCharts expands the Helm releases in want into their hooks and objects, and adds their facts to out.
func (e *Env) planCharts(ctx context.Context, target helm.Target, out *cluster.Observed, want []resource.Resource) ([]resource.Resource, error) {
	if !slices.ContainsFunc(want, isRelease) {
		return want, nil
	}
	target.Kubernetes = e.Cluster.Spec.Spec.Kubernetes.Version
	addons, facts, err := helm.Plan(ctx, target, e.Cluster.Addons)
	if _, invalid := errors.AsType[*helm.ChartError](err); invalid {
		return nil, remedy.Refuse("%s: spec.addons: %v", e.Cluster.Spec.Path, err)
	}
	if err != nil {
		return nil, err
	}
	e.Cluster.Rendered = addons
	maps.Copy(out.Facts, facts)
	var expanded []resource.Resource
	for _, a := range addons {
		if a.Own {
			expanded = append(expanded, a.Objects...)
		}
	}
	return unique(append(expanded, want...)), nil
}

// applyAPISteps gives the steps of releases to Helm, and applies the others.
func (e *Env) applyAPISteps(ctx context.Context, phase string, steps []plan.Step, to event.Sink, done func(plan.Step)) error {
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
	for n, a := range e.Cluster.Rendered {
		i := slices.IndexFunc(a.Objects, func(o resource.Resource) bool { return o.Key() == r.Key() })
		if i < 0 {
			before = append(before, a.Objects...)
			continue
		}
		deployed, err := installer.Sync(ctx, r, append(before, a.Objects[:i]...))
		e.Cluster.Rendered[n].Objects = slices.Concat(a.Objects[:i+1], deployed)
		return err
	}
	return errors.New("internal error: the Helm release is not in the plan")
}
