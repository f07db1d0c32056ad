package disruption

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/clients/placement"
	"clusterctl/provision/fanout"
)

// Fate is what a run does to a pod.
type Fate uint8

// Values of Fate.
const (
	Kept    Fate = iota
	Evicted      // by a drain
	Awaited      // evicted unless it finishes in time
	Stopped      // by a reboot without a drain
)

// Harm is a consequence of a run for a workload.
type Harm uint8

// Values of Harm, with the worst first.
const (
	Stranded    Harm = iota // a pod cannot start again after the run
	LeftBehind              // a pod cannot start again, because its volume is on a node that leaves the cluster
	Fails                   // a Job has no retry left
	Lost                    // a pod has no controller
	NoRoom                  // all ready replicas are on one node, and fit on no other
	Volume                  // all ready replicas are on one node, and have a volume that only one node or pod can use
	Strategy                // all ready replicas are on one node, and their Deployment allows no extra pod
	Quota                   // all ready replicas are on one node, and a ResourceQuota allows no extra pod
	Affinity                // all ready replicas are on one node, and their anti-affinity allows no extra pod
	Budget                  // all ready replicas are on one node, and their PodDisruptionBudget allows no extra pod
	Down                    // all ready replicas are on one node, and no replacement starts first
	Reduced                 // the other nodes lack the capacity for some replicas
	Interrupted             // a pod that runs to completion loses its progress
	Delays                  // the drain waits for a pod to finish
	Lingers                 // an evicted pod has a grace period above Drains.LongGrace
	Returns                 // a pod tolerates the cordon, so its replacement may be placed on the same node
	Stalls                  // a rolling update needs an extra pod, which a ResourceQuota does not allow
	Satisfied               // an extra replica satisfies a PodDisruptionBudget, which takes the place of the workload
)

// Forecast has the workloads of each harm, by node. Each list is sorted.
type Forecast map[string]map[Harm][]Workload

func (f Forecast) add(node string, h Harm, w Workload) {
	if f[node] == nil {
		f[node] = map[Harm][]Workload{}
	}
	if i, found := slices.BinarySearchFunc(f[node][h], w, Workload.Compare); !found {
		f[node][h] = slices.Insert(f[node][h], i, w)
	}
}

// Drains describes how a run disrupts the nodes.
type Drains struct {
	Fate   func(*corev1.Pod) Fate
	Groups [][]string // the nodes that are drained at the same time
	Nodes  placement.Nodes
	Surge  *drain.Surge // nil unless replacements start before the evictions
	// LongGrace is the longest grace period that is not reported. Zero reports none.
	LongGrace time.Duration
}

// Predict returns what a run does to the workloads.
func Predict(ctx context.Context, api kubernetes.Interface, run Drains) (Forecast, error) {
	out := Forecast{}
	confined := map[Workload]*corev1.Pod{} // a pod on the node on which the run stops all ready replicas; nil if there is no such node
	jobs, evicted := map[Workload][]jobPod{}, map[types.NamespacedName]bool{}
	var moved []*corev1.Pod
	surge, err := newSurge(ctx, api, run.Surge)
	if err != nil {
		return nil, err
	}
	room, err := placement.Read(ctx, api, run.Nodes, func(p *corev1.Pod) {
		if kube.NodeOwned(p) || kube.DaemonPod(p) {
			return
		}
		f, w, node := run.Fate(p), OwnerOf(p), p.Spec.NodeName
		if _, serves := workloadOf(p); serves && kube.PodReady(p) {
			evicted[nameOf(p)] = f == Evicted || f == Awaited
			if evicted[nameOf(p)] {
				surge.judge(p)
				moved = append(moved, overlapFields(p))
			}
			if first, seen := confined[w]; f == Kept || seen && (first == nil || first.Spec.NodeName != node) {
				confined[w] = nil
			} else {
				confined[w] = overlapFields(p)
			}
		}
		if (f == Evicted || f == Awaited) && run.LongGrace > 0 && drain.GracePeriod(p) > run.LongGrace {
			out.add(node, Lingers, w)
		}
		switch {
		case f == Kept:
		case f == Awaited:
			out.add(node, Delays, w)
		case kube.Standalone(p) && f == Evicted:
			out.add(node, Lost, w)
		case w.APIVersion == "batch/v1" && w.Kind == "Job":
			failures, _ := strconv.Atoi(p.Annotations[batchv1.JobIndexFailureCountAnnotation])
			jobs[w] = append(jobs[w], jobPod{node, failures, f == Evicted})
		case kube.RunsToCompletion(p):
			out.add(node, Interrupted, w)
		case f == Evicted && kube.ToleratesCordon(p):
			out.add(node, Returns, w)
		}
	})
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(confined, func(_ Workload, p *corev1.Pod) bool { return p == nil })
	short := map[types.NamespacedName]placement.Shortage{}
	for _, group := range run.Groups {
		room.Place(group, func(p *corev1.Pod) bool { return evicted[nameOf(p)] }, func(p *corev1.Pod, why placement.Shortage) {
			if short[nameOf(p)] = why; why == placement.NoCapacity && confined[OwnerOf(p)] == nil {
				out.add(p.Spec.NodeName, Reduced, OwnerOf(p))
			}
		})
	}
	if err := surge.readOwners(ctx, api, len(confined) > 0); err != nil {
		return nil, err
	}
	surge.addSatisfied(out, room, short)
	out.addStranded(room, run.Nodes, moved)
	for w, p := range confined {
		if !evicted[nameOf(p)] {
			out.add(p.Spec.NodeName, Down, w)
		} else if harm, down := surge.downtime(w, p, room, short[nameOf(p)]); down {
			out.add(p.Spec.NodeName, harm, w)
		}
	}
	return out, out.addJobs(ctx, api, jobs)
}

// addStranded adds the workloads of the pods that cannot start again. It judges nothing if the nodes are unknown.
func (f Forecast) addStranded(room *placement.Room, nodes placement.Nodes, pods []*corev1.Pod) {
	if len(nodes.Before) == 0 {
		return
	}
	for _, p := range pods {
		switch why := room.StartsAgain(p); {
		case why == placement.VolumeIsLocal && !slices.ContainsFunc(nodes.After, func(n *corev1.Node) bool { return n.Name == p.Spec.NodeName }):
			f.add(p.Spec.NodeName, LeftBehind, OwnerOf(p))
		case why != placement.Placed:
			f.add(p.Spec.NodeName, Stranded, OwnerOf(p))
		}
	}
}

func nameOf(p *corev1.Pod) types.NamespacedName {
	return types.NamespacedName{Namespace: p.Namespace, Name: p.Name}
}

// jobPod is a pod of a Job that a run stops.
type jobPod struct {
	node          string
	indexFailures int
	evicted       bool
}

func (f Forecast) addJobs(ctx context.Context, api kubernetes.Interface, pods map[Workload][]jobPod) error {
	jobs := slices.Collect(maps.Keys(pods))
	harms := make([]Harm, len(jobs))
	err := fanout.Each(ctx, parallel, jobs, func(i int, w Workload) error {
		job, err := api.BatchV1().Jobs(w.Namespace).Get(ctx, w.Name, metav1.GetOptions{})
		if harms[i] = Fails; err != nil || retries(job, pods[w]) { // A pod can name a Job that cannot be read.
			harms[i] = Interrupted
		}
		return ctx.Err()
	})
	for i, w := range jobs {
		for _, p := range pods[w] {
			f.add(p.node, harms[i], w)
		}
	}
	return err
}

// retries reports whether a Job survives the failure of these pods (Kubernetes, "Handling Pod and container failures").
func retries(job *batchv1.Job, pods []jobPod) bool {
	failed := job.Status.Failed
	for _, p := range pods {
		switch failureAction(job, p.evicted) {
		case batchv1.PodFailurePolicyActionIgnore:
		case batchv1.PodFailurePolicyActionCount:
			failed++
			if limit := job.Spec.BackoffLimitPerIndex; limit != nil && p.indexFailures >= int(*limit) {
				return false
			}
		default:
			return false
		}
	}
	return job.Spec.BackoffLimit == nil || failed <= *job.Spec.BackoffLimit
}

// failureAction returns the action of the first rule that matches a pod which a signal has ended.
func failureAction(job *batchv1.Job, evicted bool) batchv1.PodFailurePolicyAction {
	if job.Spec.PodFailurePolicy == nil {
		return batchv1.PodFailurePolicyActionCount
	}
	const killed, terminated = 137, 143
	for _, rule := range job.Spec.PodFailurePolicy.Rules {
		if codes := rule.OnExitCodes; codes != nil {
			in := codes.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn
			if slices.Contains(codes.Values, killed) == in || slices.Contains(codes.Values, terminated) == in {
				return rule.Action
			}
		}
		if evicted && slices.ContainsFunc(rule.OnPodConditions, func(c batchv1.PodFailurePolicyOnPodConditionsPattern) bool {
			return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue
		}) {
			return rule.Action
		}
	}
	return batchv1.PodFailurePolicyActionCount
}
