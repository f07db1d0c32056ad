package run

import (
	"maps"
	"slices"

	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/preflight"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
)

// Verdict returns an error if a check blocks the run.
func (r *Run) Verdict() error { return finding.Verdict(slices.Concat(r.Refusals, r.Findings)) }

// preflightInput returns what the host checks read.
func (r *Run) preflightInput() preflight.Input {
	c := r.Model()
	uid := c.Secrets.ClusterUID()
	if r.fresh {
		uid = ""
	}
	inv, taken, masks := c.Inventory, c.Taken(), map[string][]string{}
	for _, h := range inv.Hosts {
		masks[h.Name] = c.Adoption.Host(h.Name).Masks
	}
	inv.Hosts = slices.DeleteFunc(c.Awake(inv.Hosts), func(h inventory.Host) bool {
		return c.Hosts[h.Name].Condition.Absent() || taken[h.Name] || slices.Contains(r.Intent.Skip, h.Name) || slices.Contains(c.KnownIsolated, h.Name)
	})
	return preflight.Input{
		Spec:            c.Spec,
		Inventory:       inv,
		Reports:         r.Observed.Reports,
		Errors:          r.Observed.Errors,
		Hosts:           c.Hosts,
		IfLost:          c.IfLost,
		Facts:           c.Facts,
		ClusterUID:      uid,
		ClusterCA:       string(c.Secrets.Known(pki.ClusterCA)),
		EtcdClusterID:   c.Identity.EtcdClusterID,
		Replaced:        c.Replace.Host,
		Superseded:      c.Superseded(),
		CleanSuperseded: c.CleanSuperseded(c.Superseded()),
		EtcdReplaced:    c.Begun.Former,
		MissedRestore:   c.MissedRestore(),
		Restores:        c.Restore != nil,
		Need:            cluster.InstallSize(c),
		Installed:       cluster.Installed(c, c.Facts),
		Programs:        c.Programs,
		Format:          c.Format,
		Adopting:        c.Adoption != nil,
		Masks:           masks,
		Installs:        func(h inventory.Host) bool { return c.Installs(h, c.Facts) },
		Archs:           slices.Sorted(maps.Keys(c.Programs)),
	}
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
		Fresh: r.fresh || r.Prepared.Fresh, Changes: r.Changes(), AllowRemove: r.Intent.Remove.Allow, SkipChecks: r.SkipChecks, Unattended: r.Unattended,
		Workloads: &r.workloads,
	}
}

// refuseKubeadm reduces the plan of a new cluster on kubeadm's hosts to the refusal, and reports whether it did. The plan
// and the other findings would describe a cluster that cannot be created.
func (r *Run) refuseKubeadm() bool {
	refusals := slices.DeleteFunc(slices.Clone(r.Findings), func(f finding.Finding) bool { return !preflight.RefusesKubeadm(f, r.Observed.Reports[f.Host]) })
	if !r.fresh || r.Intent.Operation() != check.Up || len(refusals) == 0 {
		return false
	}
	r.Findings, r.Planned, r.Machines, r.Notes = refusals, nil, nil, nil
	return true
}

// isRepair reports whether the run returns a cluster to kubeadm, or finds its API, an etcd member or a node down.
func (r *Run) isRepair() bool {
	c := r.Model()
	down := c.Where(c.Awake(c.Before.Nodes()), func(s cluster.HostStatus) bool { return !s.NodeReady && !s.NetworkPending })
	return !r.Prepared.Fresh && (r.Intent.Adoption == cluster.RollBack || r.Observed.APIError != nil || len(down) > 0 || c.Etcd.Members.Alive() < len(c.Etcd.Members))
}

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
	if r.Intent.Command == command.Doctor {
		return pending.Diagnose(r.Unfinished, r.Spec.Path), nil
	}
	if pause, paused := pending.Find(r.Unfinished, pending.PausedUpgrade); paused && pending.RuleFor(pause.Kind, r.Intent.Command) == pending.Warn {
		found = append(found, r.passesPause(pause)...)
	}
	return found, nil
}

// passesPause refuses a run that would change the version of a host that it was not asked to replace. The replacement of a
// control-plane or etcd host only gets a warning, because the upgrade cannot resume without that host.
func (r *Run) passesPause(pause pending.Operation) []finding.Finding {
	c := r.Model()
	others := slices.DeleteFunc(c.AwaitingUpgrade(c.InScope(c.Inventory.Nodes())), func(name string) bool { return name == r.Intent.Installs })
	if len(others) == 0 {
		return nil
	}
	f := finding.Refusal(c.Spec.Path, pause.Message+", and this command would also upgrade "+prose.Few(others), pause.Advice())
	if h, replaced := c.Inventory.Get(r.Intent.Installs); replaced && h.Role != inventory.Worker {
		f.Host, f.Check, f.Severity, f.Remedy = "", pause.Finding().Check, finding.SeverityWarning, nil
	}
	f.Code = pause.Kind.Code()
	return []finding.Finding{f}
}
