package drain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/timescale"
)

const (
	// budgetLag is how long a budget's status may take to count a ready replacement.
	budgetLag = 10 * time.Second
	// retryTime lets the kubelet or a controller try again after an error that may be transient.
	retryTime = time.Minute
)

// startErrors are the states in which a container has not run, and will not until its image or configuration is repaired.
var startErrors = []string{"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError"}

// delay is a cause of waiting that has its own time limit.
type delay uint8

const (
	starting delay = iota
	unschedulable
	gated
	unready
	failing
	budgetRefuses
)

// handover replaces the pods that one Deployment has on the drained node.
type handover struct {
	*surger
	types.NamespacedName
	pod *corev1.Pod // the next pod to move

	done     bool   // the remaining pods are evicted like all others
	serves   bool   // a replica that the drain does not move is available
	why      string // what the pod waits for; empty if it can be evicted like all others
	obstacle Obstacle
	hopeless bool
	delay    delay
	since    time.Time // when that delay began
}

func (h *handover) waits() bool { return !h.done && h.why != "" }

func (h *handover) advance(ctx context.Context, budgets []policyv1.PodDisruptionBudget) error {
	// Another Deployment's extra pod can relax a shared budget for a moment, so this is decided again in each round.
	verdict, _ := h.Surge.Judge(h.pod, budgets)
	dispensable := !kube.Detached(h.pod) && verdict != ExtraNeeded
	if h.why = ""; dispensable && (h.serves || verdict.Forbids()) {
		return nil
	}
	d, err := readDeployment(ctx, h.api, h.pod)
	if h.done = err == nil && d.wanted() == 0; h.done || err != nil {
		return err
	}
	h.serves = slices.ContainsFunc(d.pods, func(p corev1.Pod) bool { return d.available(p) && (p.Spec.NodeName != h.node || !h.Moves(&p)) })
	switch {
	case dispensable && h.serves:
		return nil
	case !kube.Detached(h.pod):
		return h.detach(ctx, d.Deployment)
	case !ready(*h.pod), verdict == ExtraVetoed:
		return h.abandon(ctx)
	case h.serves && (d.Spec.MinReadySeconds == 0 || d.available(*newest(d.pods))): // A budget counts a pod as soon as it is ready.
		return h.evictDetached(ctx, d, budgets)
	case h.Surge.Optional != nil && h.Surge.Optional(h.NamespacedName) && time.Since(h.began) >= timescale.Of(ctx, h.patience(optionalSurge)):
		return h.fallBack(ctx, "its replacement is not ready")
	}
	return h.awaitReplacement(ctx, d)
}

func (h *handover) detach(ctx context.Context, d *appsv1.Deployment) error {
	overlap, err := h.overlap(ctx, h.Namespace)
	if h.done = err == nil && overlap.Restriction(d, h.pod) != Unrestricted; h.done || err != nil {
		return err
	}
	err = kube.Detach(ctx, h.api, h.pod, d)
	if errors.Is(err, kube.ErrMutated) || apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsInternalError(err) {
		return h.fallBack(ctx, "its replacement cannot be started first: "+err.Error())
	}
	h.wait(ctx, starting, 0, "its replacement has not been created")
	return err
}

// evictDetached evicts the pod once another replica serves. If its budget refuses, the pod waits for its replacement.
func (h *handover) evictDetached(ctx context.Context, d deployment, budgets []policyv1.PodDisruptionBudget) error {
	if verdict, budget := h.Surge.judge(h.pod, budgets, 1); verdict.Forbids() {
		if h.wait(ctx, budgetRefuses, budgetLag, "only its replacement would satisfy PodDisruptionBudget "+budget) {
			return h.abandon(ctx)
		}
		return nil
	}
	refusal, err := evict(ctx, h.api, *h.pod, h.MaxGrace)
	switch {
	case err != nil:
		return err
	case refusal.text == "" || refusal.obstacle == Shutdown:
		h.wait(ctx, starting, 0, "its eviction is in progress") // The next round decides about further pods.
	case refusal.obstacle != Protected || d.complete():
		h.done = refusal.obstacle != Protected || h.wait(ctx, budgetRefuses, budgetLag, refusal.text)
	default:
		return h.awaitReplacement(ctx, d)
	}
	return nil
}

// awaitReplacement records why no replacement is available, and gives up if none can be.
func (h *handover) awaitReplacement(ctx context.Context, d deployment) error {
	// The scheduler can see the replacement before the cordon. The detached pod serves while that pod is replaced again.
	if last := newest(d.pods); len(d.pods) >= d.wanted() && last.Spec.NodeName == h.node && h.Moves(last) {
		if kube.ToleratesCordon(last) { // The next one could be placed there too.
			return h.fallBack(ctx, fmt.Sprintf("its replacement %s tolerates the cordon", last.Name))
		}
		_, err := evict(ctx, h.api, *last, h.MaxGrace)
		h.wait(ctx, starting, 0, fmt.Sprintf("its replacement %s was placed on the same node", last.Name))
		return err
	}
	next := newest(d.unavailable())
	if next == nil {
		return h.awaitCreation(ctx)
	}
	why, givesUp := fmt.Sprintf("its replacement %s %s", next.Name, kube.WhyNotReady(next)), false
	switch {
	case ready(*next):
		h.wait(ctx, unready, 0, fmt.Sprintf("its replacement %s has not been ready for %d seconds (minReadySeconds)", next.Name, d.Spec.MinReadySeconds))
	case lacksNode(next):
		givesUp = h.wait(ctx, unschedulable, h.Surge.Scheduling, why)
	case len(next.Spec.SchedulingGates) > 0: // A queue may admit it only when the old pod has released its quota.
		givesUp = h.wait(ctx, gated, h.patience(retryTime), why)
	case cannotStart(next):
		h.hopeless = h.wait(ctx, failing, retryTime, why)
	case hasRun(next): // It may need a lock that the old pod holds.
		givesUp = h.wait(ctx, unready, h.patience(retryTime+startupTime(next)), why) && d.oldMayGoFirst()
	default:
		h.wait(ctx, starting, 0, why)
	}
	if givesUp {
		return h.fallBack(ctx, why)
	}
	return nil
}

// patience shortens a wait that ends in an eviction, so that it ends before the drain fails.
func (h *handover) patience(limit time.Duration) time.Duration {
	if h.Surge.Required == 0 {
		return limit
	}
	return min(limit, h.Surge.Required/2)
}

func (h *handover) awaitCreation(ctx context.Context) error {
	set, err := previousReplicaSet(ctx, h.api, h.pod)
	if err != nil {
		return err
	}
	if set != nil {
		for _, c := range set.Status.Conditions {
			if c.Type != appsv1.ReplicaSetReplicaFailure || c.Status != corev1.ConditionTrue {
				continue
			}
			if strings.Contains(c.Message, "exceeded quota") { // The condition has no code for this.
				return h.fallBack(ctx, "its replacement exceeds a ResourceQuota")
			}
			h.hopeless = h.wait(ctx, failing, retryTime, "its replacement cannot be created: "+c.Message)
			return nil
		}
	}
	h.wait(ctx, starting, 0, "its replacement has not been created")
	return nil
}

// wait records what the pod waits for, and reports whether that has lasted for the limit.
func (h *handover) wait(ctx context.Context, cause delay, limit time.Duration, why string) bool {
	if h.delay != cause {
		h.delay, h.since = cause, time.Now()
	}
	h.why = why
	return time.Since(h.since) >= timescale.Of(ctx, limit)
}

// fallBack leaves the pod to an ordinary eviction, because no replacement can run beside it. It stops the drain instead if
// that eviction would cause an outage that the run's limits exclude.
func (h *handover) fallBack(ctx context.Context, why string) error {
	if h.excludeOutage(why) {
		return nil
	}
	if !h.serves {
		h.warn(fmt.Sprintf("Deployment %s will be down after the eviction of pod %s", h.NamespacedName, h.pod.Name), errors.New(why))
	}
	if h.done = !kube.Detached(h.pod); h.done {
		return nil
	}
	return h.abandon(ctx)
}

// excludeOutage reports whether the run's limits forbid the eviction of the pod, and makes that its reason to stay.
func (h *handover) excludeOutage(why string) bool {
	if h.serves || h.Surge.Excludes == nil {
		return false
	}
	err := h.Surge.Excludes(h.NamespacedName)
	if err != nil {
		h.why, h.obstacle, h.hopeless = fmt.Sprintf("%v, and %s", err, why), Excluded, true
	}
	return err != nil
}

// abandon leaves the pod to an ordinary eviction. A budget may need the pod's controller to allow that.
func (h *handover) abandon(ctx context.Context) error {
	_, err := reattach(ctx, h.api, h.pod)
	h.done = err == nil
	return err
}

// lacksNode reports whether the scheduler has found no node for a pod, and is not preempting others for it.
func lacksNode(p *corev1.Pod) bool {
	return p.Status.NominatedNodeName == "" && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Reason == corev1.PodReasonUnschedulable
	})
}

func cannotStart(p *corev1.Pod) bool {
	return slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && slices.Contains(startErrors, c.State.Waiting.Reason)
	})
}

// hasRun reports whether a container of a pod runs or has failed, and no other waits for its image or its volumes.
func hasRun(p *corev1.Pod) bool {
	all := slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
	started := func(c corev1.ContainerStatus) bool { return c.State.Running != nil || c.RestartCount > 0 }
	creating := func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && c.State.Waiting.Reason == "ContainerCreating"
	}
	return slices.ContainsFunc(all, started) && !slices.ContainsFunc(all, creating)
}

// startupTime returns how long a pod's probes expect it to take to start.
func startupTime(p *corev1.Pod) (longest time.Duration) {
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		if probe := c.StartupProbe; probe != nil {
			longest = max(longest, (time.Duration(probe.InitialDelaySeconds)+time.Duration(probe.PeriodSeconds)*time.Duration(probe.FailureThreshold))*time.Second)
		}
		if probe := c.ReadinessProbe; probe != nil {
			longest = max(longest, time.Duration(probe.InitialDelaySeconds)*time.Second)
		}
	}
	return longest
}
