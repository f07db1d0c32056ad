package drain

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/spec"
)

// Surge is how a drain waits for the replacements that it starts.
type Surge struct {
	// Required is how long the replacements may take before the drain fails. If it is zero, the drain waits for at most a
	// minute, and then evicts the pods anyway.
	Required time.Duration
	// Optional selects the Deployments that are treated as if Required were zero. It may be nil.
	Optional func(deployment types.NamespacedName) bool
	// Scheduling is how long a replacement may be unschedulable before the drain evicts its predecessor anyway.
	Scheduling time.Duration
	// LocalData lets an extra replica satisfy the budget of a pod that has data on its node.
	LocalData bool
	// Excludes returns an error if the run may not take a Deployment down. It may be nil.
	Excludes func(deployment types.NamespacedName) error
	// Fits reports whether another node has room for a pod. Only Foresee and Blocking use it.
	Fits func(context.Context, *corev1.Pod) (bool, error)
}

// SurgeOf returns a spec's surge without time limits, or nil if the spec turns it off.
func SurgeOf(c *spec.Cluster) *Surge {
	if !c.Surges() {
		return nil
	}
	return &Surge{LocalData: c.Spec.UpgradePolicy.SurgeWithLocalData}
}

const (
	optionalSurge = time.Minute
	parallel      = 8
)

// surge moves the pods of Deployments that would otherwise be down or blocked by their budgets. It runs before any other
// eviction, because a replacement may need another pod of this node to become ready.
func (d *drainer) surge(ctx context.Context) error {
	if d.Surge == nil {
		return nil
	}
	s := &surger{drainer: d, began: time.Now(), handovers: map[types.NamespacedName]*handover{}, overlaps: map[string]Overlap{}}
	timeout := d.Surge.Required
	if timeout == 0 {
		timeout = optionalSurge
	}
	err := health.Wait(ctx, []health.Condition{{Name: "replacement pods ready", Host: d.node, Timeout: timeout, Every: every, Check: s.round}}, d.Phase, d.to)
	if stuck, ok := errors.AsType[*StuckError](err); ok && d.Surge.Required == 0 && !stuck.Has(Excluded) {
		for _, h := range s.open {
			if h.waits() {
				h.excludeOutage(h.why)
			}
		}
		if err := s.stuck(); err.Has(Excluded) {
			return err
		}
		d.warn("evicting pods whose replacements are not ready", stuck)
		return d.settle(ctx)
	}
	return err
}

func (d *drainer) warn(text string, err error) {
	d.to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: d.Phase, Host: d.node, Text: text, Err: err})
}

// surger is the first stage of a drain. It keeps no progress: the detached pods in the cluster say where to continue.
type surger struct {
	*drainer
	began     time.Time
	handovers map[types.NamespacedName]*handover // by Deployment
	open      []*handover                        // of the latest round

	reading  fanout.Mutex
	overlaps map[string]Overlap // by namespace
}

// round advances each handover by one step. It returns nil when none is left.
func (s *surger) round(ctx context.Context) error {
	pods, err := s.remaining(ctx)
	if err != nil {
		return err
	}
	open, budgets := s.group(pods), map[string][]policyv1.PodDisruptionBudget{}
	for _, h := range open {
		if _, listed := budgets[h.Namespace]; !listed {
			list, err := s.api.PolicyV1().PodDisruptionBudgets(h.Namespace).List(ctx, metav1.ListOptions{})
			if err != nil {
				return fmt.Errorf("cannot list PodDisruptionBudgets: %w", err)
			}
			budgets[h.Namespace] = list.Items
		}
	}
	if err := fanout.Each(ctx, parallel, open, func(_ int, h *handover) error { return h.advance(ctx, budgets[h.Namespace]) }); err != nil {
		return err
	}
	s.open = open
	switch stuck := s.stuck(); {
	case len(stuck.Pods) == 0:
		return nil
	case slices.ContainsFunc(open, func(h *handover) bool { return h.waits() && h.hopeless }):
		return health.Final(stuck)
	default:
		return stuck
	}
}

// stuck lists the pods that wait after the latest round.
func (s *surger) stuck() *StuckError {
	out := &StuckError{Node: s.node}
	for _, h := range s.open {
		if h.waits() {
			out.Pods = append(out.Pods, Pod{h.Namespace, h.pod.Name, h.pod.UID, "keeps running, because " + h.why, h.obstacle})
		}
	}
	return out
}

// group returns the handovers that have work left, each with its next pod. A Deployment has one detached pod at a time,
// which every maxSurge other than zero allows.
func (s *surger) group(pods []corev1.Pod) []*handover {
	open := map[*handover]bool{}
	for i := range pods {
		p := &pods[i]
		name := types.NamespacedName{Namespace: p.Namespace, Name: kube.DeploymentOf(p)}
		if name.Name == "" || kube.Detached(p) && kube.Ownerless(p) || p.DeletionTimestamp != nil || !ready(*p) && !kube.Detached(p) {
			continue
		}
		if s.handovers[name] == nil {
			s.handovers[name] = &handover{surger: s, NamespacedName: name, obstacle: Unreplaced}
		}
		if h := s.handovers[name]; !h.done && (!open[h] || kube.Detached(p)) {
			h.pod, open[h] = p, true
		}
	}
	return slices.SortedFunc(maps.Keys(open), func(a, b *handover) int { return strings.Compare(a.String(), b.String()) })
}

func (s *surger) overlap(ctx context.Context, namespace string) (o Overlap, err error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	o, read := s.overlaps[namespace]
	if !read {
		if o, err = ReadOverlap(ctx, s.api, namespace); err == nil {
			s.overlaps[namespace] = o
		}
	}
	return o, err
}
