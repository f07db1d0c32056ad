package disruption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
)

// ErrPostponed says that a node must wait for another one that has replicas of the same workload.
var ErrPostponed = errors.New("the node must wait")

// admit makes a node active and returns its new record. Several nodes are admitted at the same time.
func (g *Guard) admit(ctx context.Context, phase string, n Node) (claimed *record, err error) {
	ctx, release := g.untilFailure(ctx, n.Name)
	defer func() {
		if err != nil {
			err = cmp.Or(context.Cause(ctx), err)
		}
		release()
	}()
	node, err := g.node(ctx, phase, n.Name)
	if err != nil {
		return nil, err
	}
	g.resuming.Lock()
	unlock := sync.OnceFunc(g.resuming.Unlock)
	defer unlock()
	if serving(node) {
		if err := g.resumeOthers(ctx, phase, n); err != nil {
			return nil, err
		}
	}
	if g.record(n.Name) == nil { // Otherwise, another admission could settle the record that this one replaces.
		unlock()
	}
	since := g.mark()
	if serving(node) {
		if err := health.Wait(ctx, g.checks(n.Name), phase, g.Events); err != nil {
			return nil, err
		}
	}
	pods, workloads, err := g.read(ctx, phase, n.Name)
	if err != nil {
		return nil, err
	}
	claimed, err = g.claim(n, serving(node), since, pods, workloads)
	if errors.Is(err, ErrPostponed) {
		g.Events.Emit(event.Event{Time: time.Now(), Kind: event.Wait, Phase: phase, Host: n.Name, Text: "other replicas available", Err: err})
	}
	return claimed, err
}

// claim makes a node active unless its workloads forbid that. The nodes that have ended since the mark still count, because
// the checks and the workloads may have been read before these were disrupted.
func (g *Guard) claim(n Node, serves bool, since int, pods []corev1.Pod, workloads []replicas) (*record, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failed && g.active[n.Name] == nil {
		return nil, errStopped
	}
	busy := g.busy(since, n.Name)
	if conflict := g.conflict(n, workloads, busy); conflict != nil && serves {
		return nil, fmt.Errorf("%w: %w", ErrPostponed, conflict)
	}
	r := baseline(n, pods, workloads, g.records[n.Name], busy)
	g.records[n.Name], g.active[n.Name] = r, r
	return r, nil
}

// start prepares a node that was just admitted. The node receives pods until it is cordoned, so its workloads are read
// again after that. If they now conflict with another node, start returns the node to service and postpones it.
func (g *Guard) start(ctx context.Context, phase string, n Node, claimed *record) error {
	if !n.Drained {
		g.store(ctx, phase, n.Name, claimed)
		return nil
	}
	if err := g.hook(ctx, phase, n.Name, "beforeDrain", g.Spec.Spec.UpgradePolicy.Hooks.BeforeDrain); err != nil {
		return err
	}
	g.store(ctx, phase, n.Name, claimed)
	node, err := g.node(ctx, phase, n.Name)
	if err != nil || !serving(node) {
		return err
	}
	if err := kube.Cordon(ctx, g.API(), n.Name); err != nil {
		return err
	}
	since := g.mark()
	pods, workloads, err := g.read(ctx, phase, n.Name)
	if err != nil {
		return err
	}
	current, err := g.claim(n, true, since, pods, workloads)
	if err != nil {
		g.Events.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: phase, Host: n.Name, Text: "postponing the drain, because " + err.Error()})
		if failed := kube.Uncordon(ctx, g.API(), n.Name); failed != nil {
			return failed
		}
		return cmp.Or(g.End(ctx, phase, n.Name, false), err)
	}
	if !reflect.DeepEqual(current, claimed) {
		g.store(ctx, phase, n.Name, current)
	}
	return nil
}

// serving reports whether a node runs workloads. Nothing may block the repair of a node that is down.
func serving(n *corev1.Node) bool { return n != nil && kube.NodeReady(n) == nil }

// read returns the pods on a node, and the replicas and budgets of their workloads.
func (g *Guard) read(ctx context.Context, phase, name string) (pods []corev1.Pod, workloads []replicas, err error) {
	err = g.retry(ctx, phase, name, func(ctx context.Context) (err error) {
		if pods, workloads, err = readNode(ctx, g.API(), name); err != nil {
			return err
		}
		return readBudgets(ctx, g.API(), workloads)
	})
	if err == nil {
		g.observe(workloads)
	}
	return pods, workloads, err
}

// baseline returns the record of a node that is about to be disrupted. A workload that another disruption has reduced
// must return to its count from before that one. earlier is the node's previous record, and may be nil.
func baseline(n Node, pods []corev1.Pod, workloads []replicas, earlier *record, busy map[string]*record) *record {
	out := &record{Drained: n.Drained, Removed: n.Removed, Replicas: map[string][]string{}, onlyRestarts: n.onlyRestarts(), budgeted: map[Workload]bool{}}
	for _, w := range workloads {
		ready := max(w.ready(anyPod), earlier.expects(w.Workload))
		for _, other := range busy {
			if !w.is("DaemonSet") {
				ready = max(ready, other.expects(w.Workload))
			}
		}
		if ready > 0 && (!n.Removed || !w.is("DaemonSet")) {
			out.Workloads = append(out.Workloads, expectation{w.Workload, ready, w.ignoreScale})
		}
		if w.budget != nil {
			out.budgeted[w.Workload] = true
		}
		for i := range w.pods {
			if p := &w.pods[i]; w.stateful() && p.Spec.NodeName == n.Name && kube.PodReady(p) {
				out.Replicas[w.String()] = append(out.Replicas[w.String()], p.Name)
			}
		}
	}
	if earlier != nil {
		out.Drained = out.Drained || earlier.midway() // The hook after the uncordon is still due.
		for _, e := range earlier.Workloads {
			if out.expects(e.Workload) == 0 && (!n.Removed || !e.is("DaemonSet")) {
				out.Workloads = append(out.Workloads, e)
			}
		}
	}
	for _, p := range pods {
		for _, c := range p.Status.ContainerStatuses {
			if n.Reboots && c.ContainerID != "" {
				out.Containers = append(out.Containers, c.ContainerID)
			}
		}
	}
	return out
}
