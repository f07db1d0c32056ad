package survey

import (
	"context"
	"errors"
	"maps"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/helm"
	"clusterctl/provision/remedy"
)

// planCharts expands the Helm releases in want into their hooks and objects, and adds their facts to the snapshot.
func (s *survey) planCharts(ctx context.Context, target helm.Target, want []resource.Resource) ([]resource.Resource, error) {
	if !slices.ContainsFunc(want, func(r resource.Resource) bool { return r.Key().Kind == resource.KindRelease }) {
		return want, nil
	}
	target.Kubernetes = s.Cluster.Spec.Spec.Kubernetes.Version
	addons, facts, err := helm.Plan(ctx, target, s.Cluster.Addons)
	if failure, invalid := errors.AsType[*helm.ChartError](err); invalid {
		return nil, remedy.Refuse("%s: spec.addons: %v", s.Cluster.Spec.ChartOrigin(failure.Release), err)
	}
	if err != nil {
		return nil, err
	}
	s.snapshot.Rendered = addons
	maps.Copy(s.snapshot.Facts, facts)
	var expanded []resource.Resource
	for _, a := range addons {
		if a.Own {
			expanded = append(expanded, a.Objects...)
		}
	}
	return resource.Unique(append(expanded, want...)), nil
}
