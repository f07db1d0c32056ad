package check

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// rebooted returns the hosts that the run reboots.
func rebooted(in Input) []string {
	out := slices.Clone(in.Rebooted)
	for s := range engine.Each(in.Planned) {
		if s.Key.Kind == resource.KindReboot {
			out = append(out, s.Key.Host)
		}
	}
	return out
}

// stopsPods reports whether the run evicts pods or stops their containers.
func stopsPods(in Input) bool { return drainsNodes(in) || len(rebooted(in)) > 0 }

// fates returns what the run does to each pod, and the nodes on which it evicts pods.
func fates(in Input) (func(*corev1.Pod) disruption.Fate, map[string]bool) {
	whole, stopped := map[string]bool{}, map[string]bool{}
	for _, name := range drained(in) {
		whole[name] = true
	}
	for _, name := range rebooted(in) {
		stopped[name] = true
		if !slices.Contains(in.Rebooted, name) && !in.Cluster.OnlySchedulable(name) { // in.Drained lacks the reboots for host settings.
			whole[name] = true
		}
	}
	options, displaced, evicting := in.Evacuation(""), Displaced(in.Planned, in.Observed), maps.Clone(whole)
	for name := range displaced {
		evicting[name] = true
	}
	return func(p *corev1.Pod) disruption.Fate {
		evicted := whole[p.Spec.NodeName] && options.Moves(p) || displaced[p.Spec.NodeName].Removes(p)
		switch {
		case evicted && options.Awaits(p):
			return disruption.Awaited
		case evicted:
			return disruption.Evicted
		case stopped[p.Spec.NodeName]:
			return disruption.Stopped
		}
		return disruption.Kept
	}, evicting
}

// Outage is a workload that has no ready replica while a node is drained or rebooted.
type Outage struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Node      string `json:"node"`
	Reason    string `json:"reason"`
}

// SatisfiedBudget is a PodDisruptionBudget that allows the drain of a node only because an extra replica starts first.
type SatisfiedBudget struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Node      string `json:"node"`
}

// Workloads is what a run means for the workloads.
type Workloads struct {
	Outages []Outage
	Budgets []SatisfiedBudget
	// Stranded has the workloads with a pod that cannot start again.
	Stranded []Outage
}

// add records a harm if it belongs to the impact. to may be nil.
func (to *Workloads) add(node string, harm disruption.Harm, w disruption.Workload) {
	switch reason, down := outageReasons[harm]; {
	case to == nil:
	case harm == disruption.Stranded:
		to.Stranded = appendOnce(to.Stranded, Outage{w.Kind, w.Namespace, w.Name, node, "no node or quota admits its pod"})
	case harm == disruption.LeftBehind:
		to.Stranded = appendOnce(to.Stranded, Outage{w.Kind, w.Namespace, w.Name, node, "its volume is removed"})
	case down:
		to.Outages = appendOnce(to.Outages, Outage{w.Kind, w.Namespace, w.Name, node, reason})
	case harm == disruption.Satisfied:
		to.Budgets = append(to.Budgets, SatisfiedBudget{w.Namespace, w.Name, node})
	}
}

// appendOnce skips an outage that the check has already found before the run took its lock.
func appendOnce(list []Outage, o Outage) []Outage {
	if slices.Contains(list, o) {
		return list
	}
	return append(list, o)
}

// outageReasons has the harms that take a workload down.
var outageReasons = map[disruption.Harm]string{
	disruption.NoRoom: "no room", disruption.Volume: "its volume", disruption.Strategy: "its strategy", disruption.Budget: "its budget",
	disruption.Quota: "its quota", disruption.Affinity: "its anti-affinity", disruption.Down: "no other replica",
}

// workloadDowntime names the workloads that a run hurts.
func workloadDowntime(ctx context.Context, in Input) []finding.Finding {
	forecast, evicting, err := predict(ctx, in)
	if err != nil {
		return unknownDowntime(err)
	}
	return describeForecast(in, forecast, func(node string) string {
		if evicting[node] {
			return byDrain
		}
		return byReboot
	})
}

// predict returns the forecast of the run, and the nodes on which it evicts pods.
func predict(ctx context.Context, in Input) (disruption.Forecast, map[string]bool, error) {
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	fate, evicting := fates(in)
	s := in.Cluster.Spec
	forecast, err := disruption.Predict(ctx, in.Kube, disruption.Drains{Fate: fate, Groups: drainGroups(in, evicting), Nodes: placementNodes(in), Surge: drain.SurgeOf(s), LongGrace: longGrace(s)})
	return forecast, evicting, err
}

func unknownDowntime(err error) []finding.Finding {
	return []finding.Finding{{Check: "workload-downtime", Severity: finding.SeverityWarning, Message: fmt.Sprintf("cannot check which workloads will be down: %v", err)}}
}

// describeForecast records a forecast for the impact, and returns its warnings.
func describeForecast(in Input, forecast disruption.Forecast, cause func(node string) string) (out []finding.Finding) {
	for _, h := range in.Cluster.Known().Hosts {
		for _, harm := range slices.Sorted(maps.Keys(forecast[h.Name])) {
			for _, w := range forecast[h.Name][harm] {
				in.Workloads.add(h.Name, harm, w)
			}
			f := finding.Finding{Check: "workload-downtime", Severity: finding.SeverityWarning, Host: h.Name}
			switch harm {
			case disruption.Satisfied, disruption.Stranded, disruption.LeftBehind: // The impact and other checks name them.
				continue
			case disruption.Lingers:
				f.Message, f.Remedy = describeGrace(in.Cluster.Spec)
			default:
				f.Message, f.Remedy = describeHarm(harm, cause(h.Name))
			}
			f.Message += ": " + workloadNames(forecast[h.Name][harm])
			out = append(out, f)
		}
	}
	return out
}

// usualGrace is the longest grace period that common databases and CI runners have by default.
const usualGrace = time.Hour

// longGrace is the longest grace period that a plan does not report.
func longGrace(s *spec.Cluster) time.Duration {
	return cmp.Or(s.MaxGracePeriod(), max(usualGrace, s.DrainTimeout()))
}

// describeGrace describes the workloads with a long grace period.
func describeGrace(s *spec.Cluster) (string, remedy.Steps) {
	threshold := longGrace(s)
	if s.MaxGracePeriod() > 0 {
		return fmt.Sprintf("the drain will shorten the grace period of these workloads to %s (spec.upgradePolicy.maxGracePeriod)", threshold), nil
	}
	return fmt.Sprintf("these workloads have a grace period of more than %s, and the drain may wait for all of it", threshold),
		remedy.Do("to limit the wait, set spec.upgradePolicy.maxGracePeriod or pass --deadline")
}

// The causes of a harm, as messages name them.
const (
	byDrain   = "the drain"
	byReboot  = "the reboot"
	byRestart = "the restart of pods"
)

func describeHarm(h disruption.Harm, during string) (string, remedy.Steps) {
	var letFinish remedy.Steps
	if during == byDrain {
		letFinish = remedy.Do("to let them finish, select their pods in spec.upgradePolicy.waitForPods")
	}
	switch h {
	case disruption.Fails:
		return "these Jobs have no retry left, so they will fail if they are still running at " + during, letFinish
	case disruption.Lost:
		return "these pods have no controller, so they will not be recreated if the drain removes them", nil
	case disruption.NoRoom:
		return "these workloads fit on no other node, so they will be down until a node can run them", nil
	case disruption.Volume:
		return "these workloads have a volume that only one node or pod can use, so they will be down during " + during, nil
	case disruption.Strategy:
		return "the strategy of these Deployments allows no extra pod, so they will be down during " + during, nil
	case disruption.Quota:
		return "a ResourceQuota allows these Deployments no extra pod, so they will be down during " + during, nil
	case disruption.Affinity:
		return "the anti-affinity of these Deployments allows no extra pod, so they will be down during " + during, nil
	case disruption.Stalls:
		return "a ResourceQuota allows these Deployments no extra pod, so their rolling update will not progress", remedy.Do("raise the quota, or set maxUnavailable")
	case disruption.Budget:
		return "the PodDisruptionBudgets of these Deployments rule out an extra pod, so they will be down if the drain removes their pods", nil
	case disruption.Reduced:
		return "the other nodes lack the capacity for these workloads, so they will have fewer replicas until a node can run them", nil
	case disruption.Interrupted:
		return "these workloads run to completion, and will be interrupted by " + during, letFinish
	case disruption.Delays:
		return "the drain will wait for the pods of these workloads, and evict them at the timeout of spec.upgradePolicy.waitForPods", nil
	case disruption.Returns:
		return "these workloads tolerate the cordon, so their pods may return after the eviction and then stay on the node", nil
	}
	return "these workloads have no ready replica on another node, so they will be down during " + during, nil
}

func workloadNames(all []disruption.Workload) string {
	names := make([]string, len(all))
	for i, w := range all {
		names[i] = w.String()
	}
	return strings.Join(names, ", ")
}
