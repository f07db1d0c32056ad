package disruption

import (
	"fmt"

	"clusterctl/phases/clients/kube"
)

// spread is where the replicas of a workload run.
type spread struct {
	Workload
	pods   perNode
	ready  perNode
	budget *budget // nil unless a PodDisruptionBudget covers all pods of a stateful workload
}

// perNode counts pods by the name of their node.
type perNode struct {
	on    map[string]int
	total int
}

func (c *perNode) add(node string) {
	if c.on == nil {
		c.on = map[string]int{}
	}
	c.on[node]++
	c.total++
}

// outside returns the number of pods that are not on busy nodes.
func (c perNode) outside(busy map[string]*record) int {
	n := c.total
	for node := range busy {
		n -= c.on[node]
	}
	return n
}

func spreadOf(r replicas) *spread {
	s := &spread{Workload: r.Workload, budget: r.budget}
	for i := range r.pods {
		p := &r.pods[i]
		s.pods.add(p.Spec.NodeName)
		if kube.PodReady(p) {
			s.ready.add(p.Spec.NodeName)
		}
	}
	return s
}

// margin is what a workload can lose beside the nodes that are being disrupted.
type margin struct {
	*spread
	shares string // one of those nodes that has or had replicas; empty if there is none

	// The ready pods that another node may have, if it stops them and if it only restarts its components.
	stopped, restarted int
}

// margin applies the rules for workloads. A stateless one keeps one ready replica. A stateful one follows its budget.
// Without a budget, it may be a quorum, so it loses the replicas of only one node at a time. Restarts that stop no pod may
// reach a minority of it, once one of its nodes has passed.
func (s *spread) margin(busy map[string]*record, passed map[string]bool) margin {
	m := margin{spread: s, stopped: -1, restarted: -1}
	size, budgeted, onlyRestarts := s.pods.total, true, true
	for node, r := range busy {
		expected := r.expects(s.Workload)
		if expected == 0 && (s.ready.total == 0 || s.pods.on[node] == 0) {
			continue
		}
		if m.shares == "" || node < m.shares {
			m.shares = node
		}
		size, onlyRestarts = max(size, expected), onlyRestarts && r.onlyRestarts
		// While some pods are missing, a budget for the others seems to cover the whole workload.
		budgeted = budgeted && (expected == 0 || r.budgeted[s.Workload])
	}
	switch spare := s.ready.outside(busy); {
	case m.shares == "":
	case s.stateless():
		m.stopped, m.restarted = spare-1, spare-1
	case s.budget != nil && budgeted:
		m.stopped = spare + s.budget.others.outside(busy) - s.budget.healthy
		m.restarted = m.stopped
	case s.budget == nil && onlyRestarts && s.runsOnAny(passed):
		m.restarted = spare - (size - minority(size))
	}
	return m
}

// minority returns the largest number that is less than half of the replicas.
func minority(replicas int) int { return (replicas - 1) / 2 }

func (s *spread) runsOnAny(nodes map[string]bool) bool {
	for node := range s.pods.on {
		if nodes[node] {
			return true
		}
	}
	return false
}

// allows reports whether a node may be disrupted. A workload always allows one node.
func (m margin) allows(n Node) bool {
	lost := m.ready.on[n.Name]
	if m.budget != nil {
		lost += m.budget.others.on[n.Name]
	}
	return m.shares == "" || lost <= m.stopped || n.onlyRestarts() && lost <= m.restarted
}

// conflict returns why a node must wait for a busy one, or nil. The caller holds g.mu.
func (g *Guard) conflict(n Node, workloads []replicas, busy map[string]*record) error {
	for _, w := range workloads {
		if w.is("DaemonSet") {
			continue
		}
		if m := spreadOf(w).margin(busy, g.passed); !m.allows(n) {
			return fmt.Errorf("%s also has replicas on %s, which is being updated", w.Workload, m.shares)
		}
	}
	return nil
}
