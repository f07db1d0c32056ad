package troubleshoot

import (
	"context"
	"slices"
	"time"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/diagnostics/advice"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// adviceInput returns what package advice needs to fold the findings and to order their repairs.
func adviceInput(ctx context.Context, r *run.Run, found []finding.Finding) advice.Input {
	in := advice.Input{Spec: r.Spec.Path, SpecApplied: r.Changes() && specApplied(r.Session), Findings: found, Unfinished: r.Unfinished, Outage: outage(r.Model()),
		Drifted: driftedParts(r), ControlPlanes: map[string]bool{}, Addresses: map[string][]string{}}
	for _, h := range r.Model().Known().Hosts {
		in.ControlPlanes[h.Name], in.Addresses[h.Name] = h.Role != inventory.Worker, []string{h.SSH.Address, h.Address.String()}
	}
	if r.Observed.APIError == nil {
		in.Namespaces = namespacesOnFaultyHosts(ctx, r.Env, found)
	}
	return in
}

// specApplied reports whether the last run of up or upgrade had the same spec. It is true if the recent history has none.
func specApplied(s session.Session) bool {
	runs, _ := s.State.History(20) // status reports a journal that cannot be read.
	for _, past := range runs {
		if command.Recorded(past.Command) == command.Up {
			return past.Origin.SpecSHA256 == "" || past.Origin.SpecSHA256 == s.Spec.Hash
		}
	}
	return true
}

// namespacesOnFaultyHosts returns the namespaces with pods on the first few hosts that have errors.
func namespacesOnFaultyHosts(ctx context.Context, e *engine.Env, found []finding.Finding) map[string][]string {
	const mostHosts = 10
	if !slices.ContainsFunc(found, func(f finding.Finding) bool { return f.Namespace != "" }) {
		return nil
	}
	ctx, cancel := timescale.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	out := map[string][]string{}
	for _, f := range found {
		if _, listed := out[f.Host]; listed || f.Host == "" || !f.Blocks() || f.Layer == finding.Addons || len(out) == mostHosts {
			continue
		}
		pods, _ := kube.NodePods(ctx, e.Kube, f.Host) // Without them, the effects are shown as causes.
		out[f.Host] = nil
		for _, p := range pods {
			out[f.Host] = append(out[f.Host], p.Namespace)
		}
	}
	return out
}

// outage returns the ways to regain etcd's quorum. It is nil unless etcd is known to have none, and if certificates are the cause.
func outage(c *cluster.Model) *advice.Outage {
	etcd := c.Etcd.Condition
	if !etcd.NoQuorum() || etcd == cluster.EtcdExpired {
		return nil
	}
	down := c.Where(c.Inventory.Members(), func(s cluster.HostStatus) bool { return s.Condition == cluster.Down })
	out := &advice.Outage{Down: inventory.Inventory{Hosts: down}.Names(), Startable: etcd == cluster.EtcdStopped || etcd == cluster.EtcdFailing}
	if etcd == cluster.EtcdFailing || etcd == cluster.EtcdLost {
		out.Restore = c.RestoreNewest()
	}
	return out
}
