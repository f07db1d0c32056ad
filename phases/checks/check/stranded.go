package check

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

const strandedCheck = "displaced-pods"

// strandedPods reports the workloads whose evicted pods cannot start again. The rollout would wait for them in vain.
func strandedPods(ctx context.Context, in Input) []finding.Finding {
	forecast, _, err := predict(ctx, in)
	if err != nil {
		return nil // The check of the downtime reports it.
	}
	return strandedFindings(in, forecast)
}

func strandedFindings(in Input, forecast disruption.Forecast) []finding.Finding {
	var stranded []disruption.Workload
	for node, harms := range forecast {
		if !in.Cluster.Hosts[node].Condition.Unreachable() { // The pods of a dead host may still be reported as ready.
			stranded = append(stranded, harms[disruption.Stranded]...)
		}
	}
	if len(stranded) == 0 {
		return nil
	}
	slices.SortFunc(stranded, disruption.Workload.Compare)
	stranded = slices.Compact(stranded)
	f := finding.Finding{Check: "displaced-pods", Severity: finding.SeverityWarning,
		Message: "these workloads have pods that are stopped and cannot start again, because their quota is exceeded, or no node matches their tolerations, selectors, affinities and volumes: " + workloadNames(stranded)}
	s := in.Cluster.Spec
	awaited := func(w disruption.Workload) bool { return !s.SkipsWait(spec.WorkloadsCheck, w.Target()) }
	removesAllWorkers := len(in.Cluster.Inventory.Workers()) == 0 && len(in.Cluster.Known().Workers()) > 0 // It has its own consent.
	recovers := in.Operation == Rotate && in.State.Emergency
	if slices.ContainsFunc(stranded, awaited) && s.WorkloadTimeout() > 0 && !removesAllWorkers && !recovers {
		f.Severity = finding.SeverityError
		f.Remedy = remedy.Do("change these workloads first, or add nodes that accept them").Then("to stop them anyway, add --skip-check workloads")
	}
	return []finding.Finding{f}
}

// PodRestarts returns the row for a command that restarts all pods which use the cluster's CA. In an emergency, it only
// warns, so that no --allow has to include a tenant's downtime.
func PodRestarts() Check {
	return Check{Code: strandedCheck, Blocks: Rotate, Needs: apiResponds, Run: plain(func(ctx context.Context, in Input) []finding.Finding {
		ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
		defer cancel()
		restarted := map[types.UID]bool{}
		err := in.Kube.EachDistrusting(ctx, in.Cluster.Secrets.Chains(pki.ClusterCA), time.Now(), func(_ kube.Workload, p *corev1.Pod) { restarted[p.UID] = true })
		if err != nil {
			return unknownDowntime(err)
		}
		forecast, err := disruption.PredictRestart(ctx, in.Kube, placementNodes(in), func(p *corev1.Pod) bool { return restarted[p.UID] })
		if err != nil {
			return unknownDowntime(err)
		}
		if in.State.Emergency {
			in.Workloads = nil
		}
		return append(describeForecast(in, forecast, func(string) string { return byRestart }), strandedFindings(in, forecast)...)
	})}
}
