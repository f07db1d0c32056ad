package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/client-go/kubernetes"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Evacuated are the nodes that a plan drains for good.
func Evacuated(planned []engine.Planned) []string {
	var out []string
	for s := range engine.Each(planned) {
		if r, ok := s.Want.(resource.NoPods); ok {
			out = append(out, r.Node)
		}
	}
	return out
}

// Emptied are the hosts that a plan takes everything off, whether their pods can move before or not.
func Emptied(planned []engine.Planned) []string {
	var out []string
	for s := range engine.Each(planned) {
		if r, ok := s.Want.(resource.Vacant); ok {
			out = append(out, r.Host)
		}
	}
	return out
}

// ForeseeStuck names the pods that would keep the nodes from being drained for good, before anything
// is changed. They stop the run, where the spec does not say that such pods are deleted.
func ForeseeStuck(ctx context.Context, in Input, nodes []string) []finding.Finding {
	if len(nodes) == 0 {
		return nil
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	options, c := drainOptions(in), in.Cluster
	if workers := c.Inventory.Workers(); len(workers) > 0 && len(c.InScope(workers)) == 0 && !c.Spec.PlanesSchedulable() &&
		len(c.Where(workers, func(s cluster.HostStatus) bool { return s.NodeReady || s.Condition == cluster.Standby })) == 0 {
		options.Stranded = "the remaining workers are down: " + strings.Join(inventory.Inventory{Hosts: workers}.Names(), ", ")
	}
	if down := downBesideLastWorker(in); len(down) > 0 {
		options.Stranded = "the other workers are down: " + strings.Join(down, ", ")
	}
	return foreseeStuck(ctx, in.Kube, options, nodes)
}

// downBesideLastWorker returns the workers that are down, if the run reboots the only other node for workloads.
func downBesideLastWorker(in Input) (down []string) {
	c := in.Cluster
	var working []string
	for _, h := range c.Inventory.Workers() {
		s := c.Hosts[h.Name]
		repaired := slices.Contains(in.Rebooted, h.Name) || !reboots(in) && s.InScope()
		if repaired || s.Condition == cluster.Standby || s.NodeReady && s.Condition != cluster.Isolated {
			working = append(working, h.Name)
		} else {
			down = append(down, h.Name)
		}
	}
	if len(working) != 1 || !slices.Contains(in.Drained, working[0]) || c.Spec.PlanesSchedulable() {
		return nil
	}
	return down
}

func foreseeStuck(ctx context.Context, api kubernetes.Interface, o drain.Options, nodes []string) []finding.Finding {
	var out []finding.Finding
	budgets, err := drain.Budgets(ctx, api)
	for _, node := range nodes {
		var pods []drain.Pod
		if err == nil {
			pods, err = drain.Foresee(ctx, api, node, budgets, o)
		}
		for _, p := range pods {
			f := finding.Finding{Host: node, Check: "budgets", Severity: finding.SeverityError,
				Message: fmt.Sprintf("pod %s/%s blocks the drain: %s", p.Namespace, p.Name, p.Why),
				Remedy: remedy.Do("relax the PodDisruptionBudget").
					Then("if the budget is managed by a controller that relaxes it during drains (as Longhorn does), skip this check with spec.host.ignorePreflight: [budgets]")}
			if p.Obstacle == drain.Overlapping {
				f.Remedy = remedy.Do("change the selectors so that only one PodDisruptionBudget matches the pod")
			}
			if p.Obstacle == drain.Stranded {
				f.Remedy = remedy.Do("start one of these workers, or add another one to the spec")
			}
			if p.Obstacle == drain.LocalData {
				f.Remedy = remedy.Do("relax the PodDisruptionBudget").
					Then("if the data may be lost, annotate the pod template with cluster-autoscaler.kubernetes.io/safe-to-evict=true, or set spec.upgradePolicy.surgeWithLocalData: true")
			}
			if p.Unmanaged() {
				f.Remedy = remedy.Do("delete the pod, or manage it with a controller").
					Then("to let drains delete all blocking pods, with or without a PodDisruptionBudget, set spec.upgradePolicy.stuckBudget: delete")
			}
			if p.Obstacle == drain.Managed {
				f.Severity, f.Remedy = finding.SeverityWarning, nil
				f.Message = fmt.Sprintf("the drain waits until the operator of pod %s/%s allows its eviction, for example after a switchover: %s", p.Namespace, p.Name, p.Why)
			}
			if o.Stuck == drain.Delete {
				f.Severity, f.Remedy = finding.SeverityWarning, nil
				f.Message += "; the pod will be deleted after the drain timeout (spec.upgradePolicy.stuckBudget)"
			}
			out = append(out, f)
		}
	}
	if err != nil {
		out = append(out, finding.Finding{Check: "api", Severity: finding.SeverityWarning,
			Message: fmt.Sprintf("cannot check whether %s can be drained: %v", strings.Join(nodes, ", "), err)})
	}
	return out
}

// budgets reports pods that would block the drain of a node that is removed, recreated or rebooted, or that gets
// labels or taints which displace them.
func budgets(ctx context.Context, in Input) []finding.Finding {
	nodes := append(Evacuated(in.Planned), in.Drained...)
	return append(ForeseeStuck(ctx, in, nodes), displacedStuck(ctx, in)...)
}
