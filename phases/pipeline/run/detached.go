package run

import (
	"cmp"
	"context"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/pipeline/session"
)

// findDetached returns a step for each pod that an interrupted drain has left behind. The run settles them at its end.
func (r *Run) findDetached(ctx context.Context) (out []session.Action) {
	if r.Observed.Nodes == nil || r.Observed.APIError != nil || r.Intent.operation() != check.Up {
		return nil
	}
	pods, err := kube.DetachedPods(ctx, r.Env.Kube, "")
	if err != nil {
		r.Notef("%v", err)
	}
	for _, p := range pods {
		out = append(out, session.Action{Phase: "verify", Host: p.Spec.NodeName, Verb: "update", Kind: string(resource.KindManifest), Title: "Pod " + p.Namespace + "/" + p.Name,
			Why: "an interrupted drain has left it behind; it or its replacement is removed"})
	}
	slices.SortStableFunc(out, func(a, b session.Action) int { return cmp.Compare(a.Host, b.Host) })
	return out
}
