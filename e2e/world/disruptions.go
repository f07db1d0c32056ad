package world

import (
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"clusterctl/e2e/history"
)

// Disruptions returns what runs have restarted, drained and deleted since the last call. It omits processes that started
// or first became ready after that call, because the plan shows a start for them.
func (w *World) Disruptions() (out []history.Disruption) {
	defer w.enter()()
	out, w.disruptions, w.judged = w.disruptions, nil, time.Now()
	return out
}

func (w *World) disrupt(kind history.DisruptionKind, host, component string) {
	w.disruptions = append(w.disruptions, history.Disruption{Kind: kind, Host: host, Component: component})
}

// recordingRestarts calls do, and records the running processes that it ends. The etcd balancer is part of the API server.
func (m *machine) recordingRestarts(do func() error) error {
	var before []*process
	for name := range m.units {
		if p := m.running(name); p != nil && p.notified && p.args[0] != "" && name != etcdBalancer && !p.since.After(m.judged) && p.readyAt.Before(m.judged) {
			before = append(before, p)
		}
	}
	err := do()
	for _, p := range before {
		if p.alive.Err() != nil {
			m.disrupt(history.Restart, m.name, strings.TrimSuffix(p.unit, ".service"))
		}
	}
	return err
}

// recordOutage records the tenant's Deployment whose last ready pod has just been evicted.
func (q *request) recordOutage(evicted *corev1.Pod) {
	d := get[*appsv1.Deployment](q.storage, "deployments", "default", evicted.Labels["app"])
	if d != nil && evicted.Namespace == d.Namespace && podReady(evicted) && count(q.storage.podsOf(d.Namespace, d.Spec.Selector), podReady) == 0 {
		q.disrupt(history.Outage, evicted.Spec.NodeName, d.Namespace+"/"+d.Name)
	}
}
