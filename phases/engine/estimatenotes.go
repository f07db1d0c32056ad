package engine

import (
	"fmt"
	"strings"
	"time"

	"clusterctl/provision/remedy"
)

// Notes describes the estimate for a plan.
func (e Estimate) Notes() (out remedy.Problems) {
	if e.Workers > 1 {
		out = append(out, e.Pace.describe(e.Workers))
	}
	if e.Duration > 0 {
		out = append(out, remedy.Problemf("the rolling restarts will take about %s, judging by this cluster's earlier rollouts", roughly(e.Duration)))
	}
	return out
}

func (p Pace) describe(workers int) remedy.Problem {
	switch p.By {
	case ByWorkload:
		return p.describeWorkload(workers)
	case ByPoolLimit:
		return remedy.Problemf("the maxUnavailable of pool %s limits the rollout: its workers go %d at a time", p.Pool, p.AtOnce)
	case ByPoolSize:
		return remedy.Problemf("pool %s limits the rollout: its workers go %d at a time, so that one stays available", p.Pool, p.AtOnce)
	case ByParallel:
		return remedy.Problemf("--parallel limits the rollout of %d workers to %d at a time", workers, p.AtOnce)
	default:
		return remedy.Problemf("spec.upgradePolicy.maxUnavailable limits the rollout of %d workers to %d at a time", workers, p.AtOnce)
	}
}

func (p Pace) describeWorkload(workers int) remedy.Problem {
	b := p.Slow
	cause := fmt.Sprintf("%s limits the rollout of %d workers: its %d nodes need %d rounds", b.Workload, workers, b.Nodes, b.Rounds)
	if b.Budget != "" {
		return remedy.Problemf("%s within PodDisruptionBudget %s", cause, b.Budget)
	}
	return remedy.Problemf("%s, because no PodDisruptionBudget covers all of its pods", cause).
		With(remedy.Do("if it can lose several replicas at a time, give it a PodDisruptionBudget"))
}

// roughly rounds a duration to whole minutes, or to seconds if it is short.
func roughly(d time.Duration) string {
	if d < 2*time.Minute {
		return max(d, time.Second).Round(time.Second).String()
	}
	return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
}
