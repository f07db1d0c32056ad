package status

import (
	"context"
	"fmt"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// ExtraPodCode marks a pod that a drain has replaced, but not evicted yet.
const ExtraPodCode = "extra-pod"

// readDetachedPods reports the pods that a drain has taken from their ReplicaSets. They follow no rollout and no scaling.
func (s *Status) readDetachedPods(ctx context.Context, e *engine.Env, note func(finding.Finding)) {
	ctx, cancel := timescale.WithTimeout(ctx, 2*timeout)
	defer cancel()
	pods, err := kube.DetachedPods(ctx, e.Kube, "")
	if err != nil {
		s.Warnings = append(s.Warnings, warning("", err.Error()))
	}
	for _, p := range pods {
		owner := "its previous Deployment"
		if name := kube.DeploymentOf(&p); name != "" {
			owner = "Deployment " + name
		}
		f := finding.Finding{Host: p.Spec.NodeName, Code: ExtraPodCode,
			Message: fmt.Sprintf("pod %s/%s runs in addition to the replicas of %s, because the drain of %s has not finished", p.Namespace, p.Name, owner, p.Spec.NodeName)}
		note(f.With(remedy.Up(remedy.Do("if no run is in progress, end the drain"), e.Cluster.Spec.Path)))
	}
}
