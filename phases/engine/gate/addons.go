package gate

import (
	"context"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/event"
)

// connected: the pod network that people bring works, where its DaemonSet is known. Without a pod network no pod gets ready, and
// none is to be waited for.
func connected(e *engine.Env) (gates []health.Condition, pods bool) {
	if e.Cluster.Network().Brought() {
		return nil, true
	}
	namespace, name, named := strings.Cut(e.Cluster.Spec.Spec.Network.Agent(), "/")
	if !named {
		return nil, false
	}
	gates = append(gates, workloadGate(e, "pod network "+name, daemonSet, namespace, name))
	for _, h := range e.Cluster.Nodes() {
		gates = append(gates, nodeReadyGate(e, h))
	}
	return gates, true
}

// Addons: every pod of each add-on is ready, and those that people changed stay so.
func Addons(e *engine.Env) []health.Condition {
	out, pods := connected(e)
	if !pods {
		return nil
	}
	return slices.Concat(out, InitializedByAddon(e), AddonsAvailable(e, len(e.Addons()), lasting))
}

// bundledGates are those of the add-ons that come with the cluster.
func bundledGates(e *engine.Env) []health.Condition {
	out, pods := connected(e)
	for _, a := range e.Addons() {
		if !a.Own && pods {
			out = append(out, Workloads(e, a.Title, a.Objects)...)
		}
	}
	return out
}

// AddonsAvailable are those of the first n add-ons. One of people's own counts only where this run has changed it, and must hold for
// as long as steady then: a shop that is out of order must not keep a cluster from its repair.
func AddonsAvailable(e *engine.Env, n int, steady time.Duration) []health.Condition {
	var out []health.Condition
	for _, a := range e.Addons()[:n] {
		for _, c := range Workloads(e, a.Title, a.Objects) {
			if a.Own {
				c.Steady = steady
			}
			if !a.Own || e.Changed(a.Objects) {
				out = append(out, c)
			}
		}
	}
	return out
}

// lasting is how long people's own pods must stay ready that were changed: one without a probe is ready until it ends.
const lasting = 3 * time.Second

// Settle waits for people's own add-ons that were changed, by this run or by one that was cut off, and have not worked since. It
// is the last of a run: the cluster has all else by then.
func Settle(ctx context.Context, e *engine.Env, to event.Sink) error {
	changed, err := e.Kube.Unsettled(ctx)
	if _, pods := connected(e); err != nil || len(changed) == 0 || !pods {
		return err
	}
	var gates []health.Condition
	for _, a := range e.Addons() {
		if !a.Own || !slices.Contains(changed, a.Title) {
			continue
		}
		for _, c := range Workloads(e, a.Title, a.Objects) {
			if !e.Changed(a.Objects) { // else it was held to that when this run had changed it
				c.Steady = lasting
			}
			gates = append(gates, c)
		}
	}
	if err := health.Wait(ctx, gates, "addons", to); err != nil {
		return err
	}
	return e.Kube.Settled(ctx, changed)
}
