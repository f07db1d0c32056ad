package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// networkChange applies the add-on of a CNI other than flannel while its DaemonSet is held.
type networkChange struct {
	agentSet
	addon  []resource.Resource
	pods   resource.AgentPods
	record networkRecord
}

// changeNetwork applies an add-on's steps, of which the last is a resource.AgentPods. The nodes get the new agent through
// the node procedure. If one fails, all return to the previous objects.
func (r Rollout) changeNetwork(ctx context.Context, w Wave, steps []plan.Step) (err error) {
	last := len(steps) - 1
	n := &networkChange{agentSet: agentSet{Rollout: r, ready: w.Gates}, addon: w.Resources, pods: steps[last].Want.(resource.AgentPods)}
	if err := r.Lock.Await(ctx); err != nil {
		return err
	}
	if n.set, err = r.Kube.HoldDaemonSet(ctx, n.pods.Namespace, n.pods.Name); err != nil {
		return fmt.Errorf("cannot hold DaemonSet %s: %w", n.pods.Key().Name, err)
	}
	if err := n.prepare(ctx, steps[:last]); err != nil {
		return n.stillHeld(err)
	}
	r.keepsObsolete = true
	err = n.roll(ctx, steps[:last])
	r.keepsObsolete = false
	switch {
	case err == nil:
		r.Record(r.Phase, "", steps[last].Describe(), "done")
		r.note(steps[last].Key)
		return n.stillHeld(n.release(ctx))
	case ctx.Err() != nil || errors.As(err, new(*DeadlineError)):
		return n.stillHeld(err)
	}
	return n.rollBack(ctx, err)
}

func (n *networkChange) prepare(ctx context.Context, steps []plan.Step) (err error) {
	if n.record, err = readNetworkRecord(ctx, n.Kube, n.set); err != nil {
		return err
	}
	for name, progress := range n.record.Nodes {
		progress.Done = progress.Done && !n.pods.Changed // The node has passed with an earlier change.
		n.record.Nodes[name] = progress
	}
	if err := n.record.remember(ctx, n.Kube, steps); err != nil {
		return err
	}
	return n.record.save(ctx, n.Kube, n.set)
}

// baselines tests the nodes before any of them changes. A later baseline would excuse what an earlier node's change has broken.
func (n *networkChange) baselines(ctx context.Context, nodes []string) error {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return n.record.Baselines[name].Tested })
	results := make([]state.HostReboot, len(nodes))
	err := fanout.Each(ctx, n.Parallel, nodes, func(i int, name string) error {
		p := procedure{n.Rollout, n.disruption([]string{name})}
		p.Save = nil
		err := p.baseline(ctx)
		results[i] = p.Progress
		return err
	})
	for i, name := range nodes {
		n.record.Baselines[name] = results[i]
	}
	return err
}

// roll applies the objects as a part of the first node's change, so that its test also covers those that need no new pod.
func (n *networkChange) roll(ctx context.Context, steps []plan.Step) error {
	apply := func(ctx context.Context) error {
		return n.applySteps(ctx, "", steps, func(string, error) bool { return false })
	}
	nodes, err := n.remaining(ctx)
	if err != nil {
		return err
	}
	if len(nodes) == 0 {
		return apply(ctx)
	}
	first := nodes[:1]
	tested := nodes
	if n.pods.Together {
		tested = first
	}
	if err := n.baselines(ctx, tested); err != nil {
		return err
	}
	if n.pods.Together {
		first = nodes
		for _, name := range nodes {
			n.record.Nodes[name] = n.record.Baselines[name] // The first node's progress stores that the change reaches all of them.
		}
	}
	canary := n.disruption(first)
	replace := canary.Run
	canary.Run = func(ctx context.Context) error {
		if err := apply(ctx); err != nil {
			return err
		}
		return replace(ctx)
	}
	progress := n.track(1 + len(nodes) - len(first))
	if err := n.rollWith(ctx, []Disruption{canary}, progress); err != nil {
		return err
	}
	var others []Disruption
	for name := range slices.Chunk(nodes[len(first):], 1) {
		others = append(others, n.disruption(name))
	}
	return n.rollWith(ctx, others, progress)
}

// remaining returns the nodes that need a new pod, beginning with those that an earlier run has reached. It omits the nodes
// whose agent was not ready before: after the release, the DaemonSet's controller replaces such pods at once.
func (n *networkChange) remaining(ctx context.Context) ([]string, error) {
	pods, err := n.list(ctx)
	var reached, others []string
	for _, name := range n.pods.Nodes {
		switch progress, begun := n.record.Nodes[name]; {
		case progress.Done || n.Skipped(name):
		case begun:
			reached = append(reached, name)
		case slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == name && kube.PodReady(&p) }):
			others = append(others, name)
		}
	}
	return append(reached, others...), err
}

// disruption replaces the agents of some nodes, and tests the first one.
func (n *networkChange) disruption(nodes []string) Disruption {
	d := n.replacement(nodes)
	if d.Progress = n.record.Baselines[d.Host.Name]; n.tests() {
		d.Test, d.Titles[Verify] = WholeHost, "test pod traffic"
	}
	d.Save = func(progress state.HostReboot) error {
		n.record.Nodes[nodes[0]] = progress
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		return n.record.save(ctx, n.Kube, n.set)
	}
	return d
}

// rollBack restores the objects and the agents, and repeats the tests that have not passed.
func (n *networkChange) rollBack(ctx context.Context, cause error) error {
	const step = "roll back the change of the pod network"
	n.Events.Emit(event.Event{Time: time.Now(), Kind: event.StepStart, Phase: n.Phase, Text: step})
	reached, failed := slices.Sorted(maps.Keys(n.record.Nodes)), maps.Clone(n.record.Nodes)
	for name, progress := range n.record.Nodes {
		progress.Done = false
		n.record.Nodes[name] = progress
	}
	var err error
	for _, do := range []func(context.Context) error{
		func(ctx context.Context) error { return n.record.save(ctx, n.Kube, n.set) },
		func(ctx context.Context) error { return n.record.restore(ctx, n.Kube, n.addon) },
		func(ctx context.Context) error { return n.replace(ctx, reached) },
		n.release,
	} {
		if err == nil {
			err = n.stillHeld(do(ctx))
		}
	}
	if err == nil {
		err = n.wait(ctx, n.gates(reached)...)
	}
	for _, name := range reached {
		if h, known := n.Cluster.Inventory.Get(name); err == nil && known && failed[name].Tested && !failed[name].Done && n.tests() {
			err = n.retest(ctx, h, failed[name])
		}
	}
	n.Events.Emit(event.Event{Time: time.Now(), Kind: event.StepEnd, Phase: n.Phase, Text: step, Err: err})
	if err != nil {
		return fmt.Errorf("the change of the pod network failed, and its rollback did not restore the network\n%w", errors.Join(cause, err))
	}
	fix := remedy.Do("correct the CNI's settings, or revert them in the spec")
	if !n.pods.Together && errors.As(cause, new(*health.Error)) {
		fix = remedy.Do("correct the CNI's settings").Then("if the change works only when all nodes have it, set spec.network.rollout to allNodes")
	}
	return remedy.With(fmt.Errorf("the change of the pod network failed and was rolled back; it had reached %d of %d nodes, which work as before\noriginal error: %w",
		len(reached), len(n.pods.Nodes), cause), fix)
}

func (n *networkChange) retest(ctx context.Context, h inventory.Host, before state.HostReboot) error {
	return n.Tester.Test(ctx, n.Rollout, Change{Host: h, Scope: WholeHost}, Baseline{before.Excused, before.Seen})
}

// release deletes the record first. A hold without a record only makes the next run replace the pods again.
func (n *networkChange) release(ctx context.Context) error {
	if err := kube.Deleted(n.Kube.CoreV1().Secrets(n.set.Namespace).Delete(ctx, networkRecordName, metav1.DeleteOptions{})); err != nil {
		return err
	}
	strategy := appsv1.RollingUpdateDaemonSetStrategyType
	if n.pods.OnDelete {
		strategy = appsv1.OnDeleteDaemonSetStrategyType
	}
	return n.Kube.ReleaseDaemonSet(ctx, n.set.Namespace, n.set.Name, strategy)
}

func (n *networkChange) stillHeld(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w\nDaemonSet %s remains held, and the next run of \"up\" continues its change", err, n.title())
}
