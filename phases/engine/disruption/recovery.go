package disruption

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Finish ends the disruptions that earlier runs left unfinished. It does not wait for the workloads of removed nodes,
// which may have nowhere to run: only the next disruption does, until the workload timeout has passed.
func (g *Guard) Finish(ctx context.Context, phase string) error {
	if g == nil {
		return nil
	}
	if err := g.load(ctx, phase); err != nil {
		return err
	}
	if err := g.settlePods(ctx, phase, ""); err != nil {
		return err
	}
	for name, r := range g.inactive() {
		var err error
		if r.Removed {
			err = g.finishRemoval(ctx, phase, name, r)
		} else {
			err = g.resume(ctx, phase, name, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// settlePods ends the surges that an interrupted drain has left on a node, or on all nodes. A pod that cannot be settled
// keeps serving, so the run continues.
func (g *Guard) settlePods(ctx context.Context, phase, node string) error {
	if err := drain.SurgeOf(g.Spec).Settle(ctx, g.API(), node, drain.NoteSettled(phase, g.Events)); err != nil && ctx.Err() == nil {
		g.Events.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Host: node, Err: err, Text: "cannot clean up after an interrupted drain"})
	}
	return context.Cause(ctx)
}

func (g *Guard) finishRemoval(ctx context.Context, phase, name string, r *record) error {
	node, err := g.node(ctx, phase, name)
	if err == nil && inService(node) { // The machine was recreated.
		r, err = g.reopen(ctx, phase, name, r)
	}
	switch {
	case err != nil:
	case r.expired() || g.recovered(name, r)(ctx) == nil:
		g.store(ctx, phase, name, nil)
	case r.Expires.IsZero():
		next := *r
		next.Expires = time.Now().Add(g.Spec.WorkloadTimeout())
		g.store(ctx, phase, name, &next)
	}
	return err
}

func (r *record) expired() bool { return !r.Expires.IsZero() && time.Now().After(r.Expires) }

func inService(n *corev1.Node) bool { return n != nil && !kube.CordonedByUs(n) }

// resume settles a disruption that no End has completed.
func (g *Guard) resume(ctx context.Context, phase, name string, r *record) error {
	node, err := g.node(ctx, phase, name)
	if err != nil {
		return err
	}
	if r.expired() || node == nil && !r.Removed { // The user has deleted the node since.
		g.store(ctx, phase, name, nil)
		return nil
	}
	if r.midway() && node != nil && len(r.Workloads) > 0 {
		if err := g.settlePods(ctx, phase, name); err != nil {
			return err
		}
	}
	next := *r
	next.Containers = nil // It is unknown whether the node rebooted.
	if node == nil {
		next.Drained = false // A removed node is never uncordoned.
	}
	return g.settle(ctx, phase, name, &next, node == nil || inService(node))
}

// reopen runs the hook that follows an uncordon once, and returns the updated record.
func (g *Guard) reopen(ctx context.Context, phase, name string, r *record) (*record, error) {
	if !r.midway() {
		return r, nil
	}
	if err := g.hook(ctx, phase, name, "afterUncordon", g.Spec.Spec.UpgradePolicy.Hooks.AfterUncordon); err != nil {
		return r, err
	}
	next := *r
	next.Recovering = true
	g.store(ctx, phase, name, &next)
	return &next, nil
}

// settle waits for a node's workloads. If the node is back in service, its disruption ends.
func (g *Guard) settle(ctx context.Context, phase, name string, r *record, back bool) (err error) {
	if back {
		if r, err = g.reopen(ctx, phase, name, r); err != nil {
			return err
		}
	}
	if err := g.awaitWorkloads(ctx, phase, name, r); err != nil {
		return err
	}
	switch {
	case back:
		g.store(ctx, phase, name, nil)
	case len(r.Workloads) > 0:
		g.store(ctx, phase, name, &record{Drained: r.Drained, Removed: r.Removed})
	}
	return nil
}

// AwaitsWorkloads reports whether a workload of a node that does not become ready stops the run.
func (g *Guard) AwaitsWorkloads(node string) bool {
	return g != nil && g.Spec.WorkloadTimeout() > 0 && !g.Spec.SkipsWait(spec.WorkloadsCheck, node)
}

func (g *Guard) awaitWorkloads(ctx context.Context, phase, name string, r *record) error {
	if !g.AwaitsWorkloads(name) {
		return nil
	}
	every := 250 * time.Millisecond
	if slices.ContainsFunc(r.Workloads, func(e expectation) bool { return !e.builtIn() }) {
		every = 2 * time.Second // Without a selector, each check lists a whole namespace.
	}
	err := health.Wait(ctx, []health.Condition{{Name: "workloads ready", Host: name, Timeout: g.Spec.WorkloadTimeout(), Every: every, Check: g.recovered(name, r)}}, phase, g.Events)
	if _, late := errors.AsType[*health.Error](err); !late {
		return err
	}
	skip := spec.WorkloadsCheck
	short, ok := errors.AsType[*NotRecoveredError](err)
	if ok {
		skip += ":" + short.Workload.Target()
	}
	if ok && short.Pod != nil {
		if warning := lastWarning(ctx, g.API(), short.Pod); warning != "" {
			err = fmt.Errorf("%w; %s", err, warning)
		}
	}
	return remedy.With(err, remedy.Do("fix the workload or raise spec.upgradePolicy.workloadTimeout, then run the same command again").
		Then("to continue without the workload, add --skip-check %s", skip))
}

// recovered returns a check that each workload of a record has its ready replicas back.
func (g *Guard) recovered(node string, r *record) func(context.Context) error {
	counts := func(p *corev1.Pod) bool {
		return !slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return slices.Contains(r.Containers, c.ContainerID) })
	}
	left := slices.DeleteFunc(slices.Clone(r.Workloads), func(e expectation) bool { return g.Spec.SkipsWait(spec.WorkloadsCheck, e.Target()) })
	return func(ctx context.Context) error {
		for ; len(left) > 0; left = left[1:] {
			read := []replicas{{Workload: left[0].Workload, ignoreScale: left[0].IgnoreScale}}
			if err := readReplicas(ctx, g.API(), read, node); err != nil {
				return err
			}
			now := read[0]
			g.observePods(now)
			want := min(left[0].Ready, now.most-g.stranded(ctx, now.pods)-g.awaitingRun(ctx, now.pods))
			short := &NotRecoveredError{Workload: now.Workload, Ready: now.ready(counts), Want: want - g.awaitedByOthers(node, r, now)}
			if short.Ready >= short.Want {
				continue
			}
			for i := range now.pods {
				if p := &now.pods[i]; (!kube.PodReady(p) || !counts(p)) && (short.Pod == nil || short.Pod.DeletionTimestamp != nil) {
					short.Pod = p
				}
			}
			return short
		}
		return nil
	}
}

// awaitedByOthers counts the replicas that are down because of other active nodes, each of which waits for its own. In a
// sliding window, a workload may never have all of its replicas ready. A pod that has disappeared may have a successor
// with another name, so it counts only until its node is back in service.
func (g *Guard) awaitedByOthers(node string, own *record, now replicas) (count int) {
	if !now.stateful() {
		return 0
	}
	key, pods := now.String(), map[string]*corev1.Pod{}
	for i := range now.pods {
		pods[now.pods[i].Name] = &now.pods[i]
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	seen := sets.New(own.Replicas[key]...) // A pod may have moved from one active node to another.
	for _, other := range g.busy(len(g.ended), node) {
		for _, name := range other.Replicas[key] {
			if p := pods[name]; !seen.Has(name) && (p == nil && other.midway() || p != nil && !kube.PodReady(p)) {
				seen.Insert(name)
				count++
			}
		}
	}
	return count
}

// stranded counts the pods on lost nodes that are down. Kubernetes replaces them only after five minutes.
func (g *Guard) stranded(ctx context.Context, pods []corev1.Pod) (count int) {
	for _, p := range pods {
		if g.Lost == nil || !g.Lost(p.Spec.NodeName) || kube.PodReady(&p) || kube.PodEnded(&p) || p.DeletionTimestamp != nil {
			continue
		}
		if n, err := g.API().CoreV1().Nodes().Get(ctx, p.Spec.NodeName, metav1.GetOptions{}); err == nil && !serving(n) {
			count++
		}
	}
	return count
}

// awaitingRun counts the pods without a node that a node will accept after a later step of the run, and does not accept yet.
func (g *Guard) awaitingRun(ctx context.Context, pods []corev1.Pod) (count int) {
	for _, p := range pods {
		opens := func(after *corev1.Node) bool {
			if !kube.Accepts(after, &p) {
				return false
			}
			now, err := g.API().CoreV1().Nodes().Get(ctx, after.Name, metav1.GetOptions{})
			return apierrors.IsNotFound(err) || err == nil && !kube.Accepts(now, &p)
		}
		if p.Spec.NodeName == "" && p.DeletionTimestamp == nil && slices.ContainsFunc(g.Opening, opens) {
			count++
		}
	}
	return count
}
