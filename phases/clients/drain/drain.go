// Package drain moves pods away from a node through the eviction API, which asks disruption
// budgets (Kubernetes, "API-initiated Eviction").
package drain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// Policy says what becomes of a node whose pods do not go in time.
type Policy string

const (
	Stop   Policy = "stop"   // end the run; the node stays cordoned, the next run continues there
	Skip   Policy = "skip"   // leave the node as it was and continue with the next
	Delete Policy = "delete" // delete what stayed, whatever its budget says
)

// Options is how a node is drained.
type Options struct {
	Timeout time.Duration // for all pods to be gone
	Stuck   Policy        // empty: Stop
	Phase   string        // for events
	// MaxGrace limits the grace period of each pod. Zero is no limit.
	MaxGrace time.Duration
	// Interrupt ends a wait for terminating pods that has outlasted Timeout, by returning an error. It may be nil.
	Interrupt func() error
	// WaitFor selects pods that may finish before the first eviction. Timeout starts after that.
	WaitFor []spec.PodWait
	// Only limits the drain to some pods. It may select DaemonSet pods. These would be recreated at once, so the drain only
	// waits until they could be evicted, and the caller must remove them.
	Only func(*corev1.Pod) bool
	// Ignore selects evicted pods whose termination the drain does not wait for. It may be nil.
	Ignore func(*corev1.Pod) bool
	// UntilSilent ends the drain when the kubelet stops reporting, because no pod can terminate then.
	UntilSilent bool
	// Stranded tells Foresee why no replacement can start, unless it tolerates the control-plane taint. It may be empty.
	Stranded string
	// Surge starts the replacement of a Deployment's pod before the eviction. It is nil if the spec turns that off.
	Surge *Surge
}

// Pod is a pod that is still on the node, and why.
type Pod struct {
	Namespace, Name string
	UID             types.UID
	Why             string
	Obstacle        Obstacle
}

// StuckError says that pods did not leave a node. It names each with the budget that keeps it.
type StuckError struct {
	Node string
	Pods []Pod

	ends time.Time // when the grace periods of all are over; zero: one was not even asked to end
}

func (e *StuckError) Error() string {
	lines := make([]string, len(e.Pods))
	for i, p := range e.Pods {
		lines[i] = fmt.Sprintf("pod %s/%s: %s", p.Namespace, p.Name, p.Why)
	}
	return strings.Join(lines, "\n")
}

const (
	every       = 250 * time.Millisecond
	afterDelete = 2 * time.Minute  // grace periods of pods that are deleted at last
	afterEnd    = 30 * time.Second // for the kubelet to clean up behind a pod whose grace period is over

	afterInterrupt = 10 * time.Second // to return detached pods to their ReplicaSets
)

// drainer is one drain of one node.
type drainer struct {
	Options
	api  kubernetes.Interface
	node string
	to   event.Sink

	holdEnds time.Time // see holdBack

	mu         sync.Mutex
	moving     map[podID]bool      // nil until the node's pods have been listed
	lateOwners map[types.UID]bool  // controllers that had a pod added to moving after that
	arrived    []string            // the later pods that stay on the node
	graceEnds  map[podID]time.Time // of the pods that this drain has evicted
}

// Node cordons a node and evicts the pods that are on it then, except for those of DaemonSets, static
// pods and pods that have ended. It may be interrupted and repeated at any moment. When pods stay
// it gives a *StuckError, after doing what the policy says. Cordon and eviction of a node that
// does not exist are done already.
func Node(ctx context.Context, api kubernetes.Interface, node string, o Options, to event.Sink) error {
	if err := kube.Cordon(ctx, api, node); err != nil {
		return err
	}
	d := &drainer{Options: o, api: api, node: node, to: to, lateOwners: map[types.UID]bool{}, graceEnds: map[podID]time.Time{}}
	if err := d.letFinish(ctx); err != nil {
		return err
	}
	err := d.surge(ctx)
	if err == nil {
		err = d.evictAll(ctx)
	}
	if err != nil && ctx.Err() == nil {
		err = errors.Join(err, d.giveUp(ctx, err))
	} else if err != nil {
		d.settleInterrupted(ctx)
	}
	if err == nil && len(d.arrived) > 0 {
		to.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: o.Phase, Host: node,
			Text: "these pods were placed on the node despite the cordon, and are not evicted: " + strings.Join(d.arrived, ", ")})
	}
	return err
}

func (d *drainer) evictAll(ctx context.Context) error {
	d.holdEnds = time.Now().Add(min(longestHold, d.Timeout/2))
	err := d.wait(ctx, d.Timeout)
	stuck, ok := errors.AsType[*StuckError](err)
	switch {
	case err == nil:
		return nil
	case ok && d.Stuck == Delete:
		if err := d.remove(ctx, stuck.Pods); err != nil {
			return err
		}
		return d.wait(ctx, afterDelete)
	}
	return err
}

// giveUp leaves no detached pod behind a drain that has failed, and applies the policy Skip.
func (d *drainer) giveUp(ctx context.Context, cause error) error {
	_, stuck := errors.AsType[*StuckError](cause)
	if !stuck {
		return nil // The API does not work. The next run settles the pods.
	}
	err := d.settle(ctx)
	if d.Stuck == Skip {
		err = errors.Join(err, kube.Uncordon(ctx, d.api, d.node))
	}
	return err
}

func (d *drainer) settle(ctx context.Context) error {
	return d.Surge.Settle(ctx, d.api, d.node, NoteSettled(d.Phase, d.to))
}

// settleInterrupted leaves no detached pod behind a run that a signal has cancelled. Any other cause may be a lost lock.
func (d *drainer) settleInterrupted(ctx context.Context) {
	if !errors.Is(context.Cause(ctx), context.Canceled) || d.Surge == nil {
		return
	}
	ctx, cancel := timescale.WithTimeout(context.WithoutCancel(ctx), afterInterrupt)
	defer cancel()
	if err := d.settle(ctx); err != nil {
		d.warn("a pod may keep running in addition to its Deployment's replicas until the next run", err)
	}
}

// wait repeats the round until no pod is left or the time is over. If all remaining pods are terminating, it continues
// until their grace periods end or Options.Interrupt ends it.
func (d *drainer) wait(ctx context.Context, timeout time.Duration) error {
	condition := health.Condition{Name: "node drained", Host: d.node, Timeout: timeout, Every: every, Check: d.round}
	for {
		err := health.Wait(ctx, []health.Condition{condition}, d.Phase, d.to)
		stuck, ok := errors.AsType[*StuckError](err)
		if !ok {
			return err
		}
		left := time.Until(stuck.ends.Add(afterEnd))
		if left <= 0 {
			return err
		}
		if err := d.interrupted(stuck); err != nil {
			return err
		}
		condition.Timeout = left
		condition.GiveUp = func(context.Context) error { return d.interrupted(stuck) }
	}
}

// round asks once for every pod that must go; it is nil when none is left.
func (d *drainer) round(ctx context.Context) error {
	if d.silent(ctx) {
		return nil
	}
	pods, err := d.remaining(ctx)
	if err != nil {
		return err
	}
	if d.Ignore != nil {
		pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return d.Ignore(&p) })
	}
	why := make([]reason, len(pods))
	if err := d.evictEach(ctx, pods, why, true); err != nil {
		return err
	}
	if !d.holdBack(pods, why) {
		if err := d.evictEach(ctx, pods, why, false); err != nil {
			return err
		}
	}
	return d.stuck(pods, why)
}

// silent implements Options.UntilSilent.
func (d *drainer) silent(ctx context.Context) bool {
	if !d.UntilSilent {
		return false
	}
	n, err := d.api.CoreV1().Nodes().Get(ctx, d.node, metav1.GetOptions{})
	return err == nil && kube.Silent(*n)
}

// stuck is a *StuckError with the pods of which why says that they are still there; nil without any.
func (d *drainer) stuck(pods []corev1.Pod, why []reason) error {
	stuck, ending := &StuckError{Node: d.node}, 0
	for i, p := range pods {
		if why[i].text == "" {
			continue
		}
		stuck.Pods = append(stuck.Pods, Pod{p.Namespace, p.Name, p.UID, why[i].text, why[i].obstacle})
		if p.DeletionTimestamp != nil || why[i].obstacle == Shutdown {
			ending++
			if end := d.graceEnd(&p); end.After(stuck.ends) {
				stuck.ends = end
			}
		}
	}
	if len(stuck.Pods) == 0 {
		return nil
	}
	if ending < len(stuck.Pods) {
		stuck.ends = time.Time{}
	}
	return stuck
}

const unowned = "the pod has no controller to recreate it"

// evict asks for one pod and says why it is still there; empty when it is gone. See Options.MaxGrace for maxGrace.
func evict(ctx context.Context, api kubernetes.Interface, p corev1.Pod, maxGrace time.Duration) (why reason, err error) {
	options := deleteOptions(&p, maxGrace)
	switch {
	case p.DeletionTimestamp != nil && exceeds(&p, maxGrace): // Another deletion shortens its grace period.
		if err := kube.Deleted(api.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, options)); err != nil {
			return reason{"is terminating, and its grace period cannot be shortened: " + err.Error(), Shutdown}, nil
		}
		return terminating(p), nil
	case p.DeletionTimestamp != nil:
		return terminating(p), nil
	case kube.Standalone(&p):
		return reason{unowned, Unowned}, nil
	}
	if kube.DaemonPod(&p) { // See Options.Only.
		options.DryRun = []string{metav1.DryRunAll}
	}
	err = api.PolicyV1().Evictions(p.Namespace).Evict(ctx, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name},
		DeleteOptions: &options,
	})
	switch {
	case err == nil && !kube.DaemonPod(&p):
		return reason{"is terminating", Shutdown}, nil
	case kube.Deleted(err) == nil:
		return reason{}, nil
	case apierrors.IsTooManyRequests(err), apierrors.IsInternalError(err), // a budget, or several
		apierrors.IsForbidden(err), apierrors.IsBadRequest(err), apierrors.IsInvalid(err): // an admission webhook or policy
		return refusal(ctx, api, p, err)
	}
	return reason{}, fmt.Errorf("cannot evict pod %s/%s: %w", p.Namespace, p.Name, err)
}

// refusal is what the server says of the budget that keeps a pod, or of who else does.
func refusal(ctx context.Context, api kubernetes.Interface, p corev1.Pod, err error) (reason, error) {
	if cause, ok := apierrors.StatusCause(err, policyv1.DisruptionBudgetCause); ok {
		return reason{cause.Message, Protected}, nil
	}
	if apierrors.IsInternalError(err) { // Neither overlapping budgets nor admission have a code of their own.
		budgets, failed := api.PolicyV1().PodDisruptionBudgets(p.Namespace).List(ctx, metav1.ListOptions{})
		if failed != nil {
			return reason{}, fmt.Errorf("cannot evict pod %s/%s: %w", p.Namespace, p.Name, err)
		}
		if len(matching(p, budgets.Items)) > 1 {
			return reason{err.Error(), Overlapping}, nil
		}
	}
	return reason{err.Error(), Admission}, nil
}

// remove deletes pods without asking their budgets. Another pod of the same name, as a StatefulSet makes it
// elsewhere, is not hit.
func (d *drainer) remove(ctx context.Context, stuck []Pod) error {
	pods, err := d.remaining(ctx)
	if err != nil {
		return err
	}
	for _, p := range pods {
		if !slices.ContainsFunc(stuck, func(s Pod) bool { return idOf(&p) == podID{s.Namespace, s.Name, s.UID} }) {
			continue
		}
		if err := kube.Deleted(d.api.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, deleteOptions(&p, d.MaxGrace))); err != nil {
			return fmt.Errorf("cannot delete pod %s/%s: %w", p.Namespace, p.Name, err)
		}
	}
	return nil
}
