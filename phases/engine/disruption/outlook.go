package disruption

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/kube"
)

// Outlook is where the workloads were last seen. It predicts without a request which nodes have to wait. Only the
// admission of a node decides, so an outdated outlook costs time, but no replica. The zero value is empty.
type Outlook struct {
	spreads map[Workload]*spread
	byNode  map[string]map[Workload]bool // includes workloads that have left the node
}

// ReadOutlook reads the stateful workloads of the whole cluster.
func ReadOutlook(ctx context.Context, api *kube.Client) (out Outlook, err error) {
	all := map[Workload]*replicas{}
	err = kube.EachPod(ctx, api, metav1.NamespaceAll, metav1.ListOptions{}, func(p *corev1.Pod) {
		w, ok := workloadOf(p)
		if !ok || !w.stateful() {
			return
		}
		if all[w] == nil {
			all[w] = &replicas{Workload: w}
		}
		all[w].pods = append(all[w].pods, corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Labels: p.Labels, DeletionTimestamp: p.DeletionTimestamp},
			Spec:       corev1.PodSpec{NodeName: p.Spec.NodeName},
			Status:     corev1.PodStatus{Phase: p.Status.Phase, Conditions: p.Status.Conditions},
		})
	})
	if err != nil {
		return out, fmt.Errorf("cannot list pods: %w", err)
	}
	if len(all) == 0 {
		return out, nil
	}
	budgets, err := drain.Budgets(ctx, api)
	if err != nil {
		return out, err
	}
	byNamespace := map[string][]policyv1.PodDisruptionBudget{}
	for _, b := range budgets {
		byNamespace[b.Namespace] = append(byNamespace[b.Namespace], b)
	}
	for _, r := range all {
		if err := r.chooseBudget(ctx, api, byNamespace[r.Namespace]); err != nil {
			return Outlook{}, err
		}
		out.remember(*r)
	}
	return out, nil
}

func (o *Outlook) remember(r replicas) {
	if r.is("DaemonSet") {
		return
	}
	if o.spreads == nil {
		o.spreads, o.byNode = map[Workload]*spread{}, map[string]map[Workload]bool{}
	}
	s := spreadOf(r)
	o.spreads[r.Workload] = s
	for node := range s.pods.on {
		if o.byNode[node] == nil {
			o.byNode[node] = map[Workload]bool{}
		}
		o.byNode[node][r.Workload] = true
	}
}

// Bottleneck is a workload whose nodes cannot all be disrupted at the same time.
type Bottleneck struct {
	Workload Workload
	Budget   string // the name of the PodDisruptionBudget that limits it; empty if it has none
	Nodes    int
	Rounds   int // the least number of groups in which its nodes follow each other
}

// Bottlenecks returns the slowest stateful workload on each of the given nodes that has one.
func (o Outlook) Bottlenecks(nodes map[string]Node) map[string]Bottleneck {
	out := map[string]Bottleneck{}
	for _, s := range o.spreads {
		b := s.bottleneck(nodes)
		if !s.stateful() || b.Rounds < 2 {
			continue
		}
		for node := range s.ready.on {
			if _, disrupted := nodes[node]; disrupted && b.Slower(out[node]) {
				out[node] = b
			}
		}
	}
	return out
}

// Slower reports whether b takes more rounds than other. The names of the workloads break a tie.
func (b Bottleneck) Slower(other Bottleneck) bool {
	return b.Rounds > other.Rounds || b.Rounds == other.Rounds && b.Workload.Compare(other.Workload) < 0
}

func (s *spread) bottleneck(nodes map[string]Node) Bottleneck {
	b, pods, onlyRestarts := Bottleneck{Workload: s.Workload}, 0, true
	for node, ready := range s.ready.on {
		if n, disrupted := nodes[node]; disrupted {
			b.Nodes, pods, onlyRestarts = b.Nodes+1, pods+ready, onlyRestarts && n.onlyRestarts()
		}
	}
	atOnce := 0 // pods
	switch {
	case s.budget != nil:
		b.Budget, atOnce = s.budget.name, s.ready.total+s.budget.others.total-s.budget.healthy
	case onlyRestarts:
		atOnce = minority(s.pods.total) - (s.pods.total - s.ready.total)
	}
	if b.Rounds = b.Nodes; atOnce > 0 {
		b.Rounds = min(b.Nodes, (pods+atOnce-1)/atOnce)
	}
	return b
}

// Foresee reads the outlook for the rollout of some nodes, and returns their bottlenecks. If the cluster cannot be read,
// the outlook fills as nodes are admitted.
func (g *Guard) Foresee(ctx context.Context, nodes map[string]Node) map[string]Bottleneck {
	if g == nil {
		return nil
	}
	outlook, err := ReadOutlook(ctx, g.API())
	if err != nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.outlook = outlook
	return outlook.Bottlenecks(nodes)
}

// observe updates the outlook with workloads that were read together with their budgets.
func (g *Guard) observe(workloads []replicas) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range workloads {
		g.outlook.remember(r)
	}
}

// observePods updates the outlook with a workload that was read without its budget.
func (g *Guard) observePods(r replicas) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if known := g.outlook.spreads[r.Workload]; known != nil {
		r.budget = known.budget
		g.outlook.remember(r)
	}
}

// spares returns a prediction of whether Begin admits a node beside those that have started.
func (g *Guard) spares(started []Node) func(Node) bool {
	if g == nil {
		return func(Node) bool { return true }
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	busy, margins := g.busy(len(g.ended), ""), map[Workload]margin{}
	for _, n := range started {
		if busy[n.Name] == nil {
			busy[n.Name] = &record{onlyRestarts: n.onlyRestarts()}
		}
	}
	return func(n Node) bool {
		if busy[n.Name] != nil { // An earlier run has left it drained.
			return true
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		for w := range g.outlook.byNode[n.Name] {
			m, known := margins[w]
			if !known {
				m = g.outlook.spreads[w].margin(busy, g.passed)
				margins[w] = m
			}
			if m.ready.on[n.Name] > 0 && !m.allows(n) { // A node without ready pods may need a repair, which waits for nothing.
				return false
			}
		}
		return true
	}
}

// pass records that the change of the current rollout works on a node.
func (g *Guard) pass(name string) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.passed == nil {
		g.passed = map[string]bool{}
	}
	g.passed[name] = true
}
