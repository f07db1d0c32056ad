package run

import (
	"slices"

	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/preflight"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
)

// Verdict returns an error if a check blocks the run.
func (r *Run) Verdict() error { return finding.Verdict(slices.Concat(r.Refusals, r.Findings)) }

// preflightInput returns what the host checks read.
func (r *Run) preflightInput() preflight.Input {
	in := preflight.InputOf(r.Model(), r.Observed, r.Intent.Skip)
	if r.fresh {
		in.ClusterUID = ""
	}
	return in
}

// checkInput returns what the cluster checks read.
func (r *Run) checkInput() check.Input {
	c := r.Env.Cluster
	var drained []string
	for s := range engine.Each(r.Planned) {
		if s.Key.Kind == resource.KindReboot && c.Hosts[s.Key.Host].NodeReady && !c.OnlySchedulable(s.Key.Host) {
			drained = append(drained, s.Key.Host)
		}
	}
	return check.Input{
		Env: r.Env, Drained: drained, SpecError: r.SpecError, Observed: r.Observed, Planned: r.Planned, Provider: r.Machines, Path: r.Path, State: r.State,
		Bundles: r.Bundles.Opened(), OpenBundle: r.Bundles.Open, Parallel: r.Parallel, Dial: r.Dial,
		Fresh: r.fresh || r.Prepared.Fresh, Changes: r.Changes(), AllowRemove: r.Intent.Remove.Allow, Unattended: r.Unattended,
		Workloads: &r.workloads, Own: r.Intent.Checks, Repairs: r.repairs,
	}
}

// refuseKubeadm reduces the plan of a new cluster on kubeadm's hosts to the refusal, and reports whether it did. The plan
// and the other findings would describe a cluster that cannot be created.
func (r *Run) refuseKubeadm() bool {
	refusals := slices.DeleteFunc(slices.Clone(r.Findings), func(f finding.Finding) bool { return !preflight.RefusesKubeadm(f, r.Observed.Reports[f.Host]) })
	if !r.fresh || r.Intent.operation() != check.Up || len(refusals) == 0 {
		return false
	}
	r.Findings, r.Planned, r.Machines, r.Notes = refusals, nil, nil, nil
	return true
}

// isRepair reports whether the run finds the cluster's API, an etcd member or a node down.
func (r *Run) isRepair() bool {
	c := r.Model()
	down := c.Where(c.Awake(c.Before.Nodes()), func(s cluster.HostStatus) bool { return !s.NodeReady && !s.NetworkPending })
	return !r.Prepared.Fresh && (r.Observed.APIError != nil || len(down) > 0 || c.Etcd.Members.Alive() < len(c.Etcd.Members))
}

// emergency reports whether the guards of the state must not block the run. Planning only reads State.Emergency; the run
// sets it when it holds the lock.
func (r *Run) emergency() bool { return r.State.Emergency || r.repairs }

// mustKeepDefaults reports whether an ordinary run would apply defaults that affect workloads to a cluster that it has to
// repair. Their checks need the API, and must not block a repair.
func (r *Run) mustKeepDefaults() bool {
	recovers := slices.ContainsFunc(r.Unfinished, func(op pending.Operation) bool {
		return slices.Contains([]pending.Kind{pending.InterruptedRestore, pending.Revocation, pending.Rotation, pending.Replacement}, op.Kind)
	})
	return r.Model().NewDefaults.Has(release.WorkloadDefaults) && (recovers || !r.Model().RestoredAt.IsZero() || r.isRepair())
}

// checkUnfinished lists the unfinished operations, and returns what they mean for the run.
func (r *Run) checkUnfinished() (found []finding.Finding, err error) {
	if r.Unfinished, found, err = r.Consult(r.Model(), r.Intent.Command); err != nil {
		return nil, err
	}
	if r.Intent.Diagnostic {
		return pending.Diagnose(r.Unfinished, r.Spec.Path), nil
	}
	if pause, paused := pending.Find(r.Unfinished, pending.PausedUpgrade); paused && pending.RuleFor(pause.Kind, r.Intent.Command) == pending.Warn {
		found = append(found, r.passesPause(pause)...)
	}
	return found, nil
}

// passesPause refuses a run that would change the version of a host other than its target. If the target is a
// control-plane or etcd host, the run only gets a warning, because the upgrade cannot resume without that host.
func (r *Run) passesPause(pause pending.Operation) []finding.Finding {
	c := r.Model()
	others := slices.DeleteFunc(c.AwaitingUpgrade(c.InScope(c.Inventory.Nodes())), func(name string) bool { return name == r.Intent.Target })
	if len(others) == 0 {
		return nil
	}
	f := finding.Refusal(c.Spec.Path, pause.Message+", and this command would also upgrade "+prose.Few(others), pause.Advice())
	if h, found := c.Inventory.Get(r.Intent.Target); found && h.Role != inventory.Worker {
		f.Host, f.Check, f.Severity, f.Remedy = "", pause.Finding().Check, finding.SeverityWarning, nil
	}
	f.Code = pause.Kind.Code()
	return []finding.Finding{f}
}
