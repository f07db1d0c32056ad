package operation

import (
	"context"
	"slices"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/advice"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/kube"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// checkup folds the findings into their causes, and derives the next steps.
func (o *Operation) checkup(ctx context.Context, v View, e *engine.Env, unattended time.Time, found []finding.Finding) Checkup {
	model := v.Prepared.Cluster
	in := advice.Input{Spec: model.Spec.Path, SpecApplied: v.Changes() && o.specApplied(), Findings: found, Unfinished: v.Unfinished, Outage: v.outage(),
		ControlPlanes: map[string]bool{}, Addresses: map[string][]string{}}
	for _, h := range model.Known().Hosts {
		in.ControlPlanes[h.Name], in.Addresses[h.Name] = h.Role != inventory.Worker, []string{h.SSH.Address, h.Address.String()}
	}
	if v.observed.APIError == nil {
		in.Namespaces = namespacesOnFaultyHosts(ctx, e, found)
	}
	d := advice.Diagnose(in)
	return Checkup{View: v, Unattended: unattended, Diagnosis: d, NextSteps: advice.Steps(in, d)}
}

// specApplied reports whether the last run of up or upgrade had the same spec. It is true if the recent history has none.
func (o *Operation) specApplied() bool {
	runs, _ := o.State.History(20) // status reports a journal that cannot be read.
	for _, run := range runs {
		if run.Command == "up" || run.Command == "upgrade" {
			return run.Origin.SpecSHA256 == "" || run.Origin.SpecSHA256 == o.Spec.Hash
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

// outage returns nil unless etcd is known to have no quorum. It offers a restore only on evidence that starting the members
// will not suffice.
func (v View) outage() *advice.Outage {
	model := v.Prepared.Cluster
	members := model.Inventory.Members()
	if !v.observed.EtcdDown || model.Etcd.CertificatesExpired || len(members) == 0 || model.QuorumUnknown(v.observed) {
		return nil
	}
	out, intact, stopped, crashed, unknown := &advice.Outage{}, 0, 0, 0, 0
	for _, h := range members {
		m, _ := model.Etcd.Members.Find(h.Name, cluster.PeerURL(h))
		switch status := model.Hosts[h.Name]; {
		case v.observed.Down[h.Name]:
			out.Down = append(out.Down, h.Name)
		case model.Etcd.Members != nil && !m.Voter: // Starting a learner does not restore the quorum.
		case status.Reach == cluster.Unreachable:
			unknown++
		case status.Reach == cluster.Absent: // The provider can start a stopped machine.
			intact, crashed = intact+1, crashed+1
		case status.EtcdHidden: // It starts when its disk is mounted.
			intact, stopped = intact+1, stopped+1
		case status.EtcdData != cluster.NoData:
			intact++
			if unit := model.Facts[resource.Unit{Host: h.Name, Name: "etcd.service"}.Key()]; unit.Failing {
				crashed++
			} else if !unit.Active {
				stopped++
			}
		}
	}
	voters := max(len(members), len(model.Before.Members()))
	if model.Etcd.Members != nil {
		voters = len(model.Etcd.Members.Voters())
	}
	out.Startable = 2*intact > voters
	onlyStopped := stopped > 0 && 2*(intact-crashed) > voters
	if !onlyStopped && (unknown == 0 || 2*(intact+unknown) <= voters) {
		out.Restore = model.RestoreArgs()
	}
	return out
}
