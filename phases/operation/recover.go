package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"clusterctl/components/linux"
	"clusterctl/phases/check"
	"clusterctl/phases/cluster"
	"clusterctl/phases/finding"
	"clusterctl/phases/inputs"
	"clusterctl/phases/pending"
	"clusterctl/phases/rotation"
	"clusterctl/phases/salvage"
	"clusterctl/phases/state"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// RecoverState rebuilds a lost state from the hosts, and replaces the CAs whose keys no host has. An existing state must be
// outdated, or belong to an unfinished recovery.
func (o *Operation) RecoverState(ctx context.Context) (result *Result, err error) {
	defer o.as(pending.RecoverState)()
	stored, hasKeys, err := o.State.Secrets()
	if err != nil {
		return nil, err
	}
	_, hasIdentity, err := o.State.Identity()
	if err != nil {
		return nil, err
	}
	o.lostWorkers = map[string]bool{} // Workers use neither of these CAs.
	if !hasKeys || !hasIdentity {
		stored = nil
	}
	resumes := stored != nil && (len(stored.LostAuthorities()) > 0 || o.repeatsUnfinishedRun())
	switch run, err := o.recoveryRun(ctx, stored); {
	case err == nil:
		if result, err = o.applyRecovery(ctx, *run); err != nil {
			return result, err
		}
	case stored == nil:
		return nil, err
	case !resumes:
		return nil, remedy.Refuse("cluster %s already has a state in %v; %v", o.Spec.Metadata.Name, o.State, err)
	}
	if stored, err = o.keys(); err != nil {
		return result, err
	}
	err = o.rotateTo(ctx, o.rotator(&result), rotation.Request{Materials: stored.LostAuthorities()})
	return result, cmp.Or(err, o.saveKeys(ctx))
}

// applyRecovery only stores the state if etcd members have lost their data, because their repair needs a state.
func (o *Operation) applyRecovery(ctx context.Context, run Run) (*Result, error) {
	v, err := o.look(ctx, run, check.Plan)
	if err != nil {
		return nil, err
	}
	lostData := func(f finding.Finding) bool { return v.Prepared.Cluster.Hosts[f.Host].EtcdData == cluster.NoData }
	do := (*lockedRun).up
	if refused := v.Verdict(); slices.ContainsFunc(v.Refusals, lostData) && finding.Verdict(v.Findings) == nil {
		v.Refusals, v.Planned, run.Question = nil, nil, "etcd must be repaired first. Save the rebuilt state without changing any host?"
		do = func(r *lockedRun, _ context.Context, v View, _ *screen) (*Result, error) {
			return nil, cmp.Or(v.Prepared.Save(r.State), fmt.Errorf("the state is saved, but its recovery is not finished; %w", refused))
		}
	}
	if !v.Changes() && v.Verdict() == nil { // carryOut prompts only for changes to hosts.
		if err := o.Person.ShowPlan(v.Plan()); err != nil {
			return nil, err
		}
		if err := o.confirm(ctx, run, run.Question); err != nil {
			return nil, err
		}
	}
	return o.carryOut(ctx, v, do)
}

// recoveryRun returns the run that stores the state and makes the hosts trust the new CAs. stored is nil if the state is lost.
func (o *Operation) recoveryRun(ctx context.Context, stored *pki.Secrets) (*Run, error) {
	if o.Spec.Spec.Provider.MakesHosts() {
		changes, err := o.Provider.Preview(ctx, o.Spec)
		if err == nil && len(absent(changes)) > 0 {
			err = errors.New("the provider would create or start machines")
		}
		if err != nil {
			return nil, remedy.Refuse("cannot find the cluster's machines: %v; the hosts have no copy of the Pulumi state or of generated SSH keys; %s", err,
				remedy.Text("restore these first, or list the machines in a spec with the ssh provider; see docs/guides/disaster-recovery.md"))
		}
	}
	inv, err := o.Provider.Inventory(ctx, o.Spec)
	if err != nil {
		return nil, err
	}
	pool := host.NewPool(inv, o.Login)
	defer func() { _ = pool.Close() }()
	run := o.rotationRun(inputs.KeyChange{}, false)
	if run.Salvage, err = salvage.Read(ctx, o.Spec.Metadata.Name, inv, pool, o.Parallel); err != nil {
		err = fmt.Errorf("cannot recover the state: %w", err)
		if errors.Is(err, fs.ErrNotExist) && o.Spec.Spec.Provider.MakesHosts() {
			err = remedy.With(err, "the hosts have no copy of a generated SSH key; if the spec has no keyPath, restore %s from a backup", filepath.Join(o.State.Path(), "ssh"))
		}
		return nil, err
	}
	if keys := &run.Salvage.Keys; stored != nil && keys.Turns == stored.Turns() && o.missedRestore(run.Salvage.Identity) {
		run.Question, run.Notes = "Record the hosts' etcd cluster in the state?", []string{"the state is from before a restore; its keys stay unchanged"}
		return &run, nil
	} else if stored != nil {
		if keys.ClusterUID != stored.ClusterUID() || keys.Turns <= stored.Turns() {
			return nil, errors.New("no host has newer keys of that cluster")
		}
		keys.Outdated = stored
		run.Salvage.Notes[0] = "the state is outdated; its encryption keys stay available for older backups, and a copy of it is kept in " + o.State.CopyPath(stored.Turns())
	}
	run.Question = fmt.Sprintf("Rebuild the state of cluster %q, and replace the CAs whose keys are lost?", o.Spec.Metadata.Name)
	run.Notes = append(run.Salvage.Notes, "further runs switch to any new etcd and front-proxy CAs, and restart the control plane again",
		string(remedy.Textf("afterwards, take a backup: clusterctl etcd backup %s", o.Spec.Path)))
	return &run, nil
}

// missedRestore reports whether a control plane names an etcd cluster of which the state knows nothing.
func (o *Operation) missedRestore(seen linux.IdentityFile) bool {
	id, _, err := o.State.Identity()
	_, removed := inventory.Inventory{Hosts: id.Uncleaned}.Get(seen.Host)
	return err == nil && id.ClusterUID == seen.UID && id.EtcdClusterID != seen.EtcdClusterID && id.Restore == nil && !removed
}

// repeatsUnfinishedRun reports whether the last run was of the same command, and did not succeed.
func (o *Operation) repeatsUnfinishedRun() bool {
	journal, err := o.State.Journal()
	if err != nil {
		return false
	}
	last, _, _ := journal.LastRun() // An unreadable journal has no such run.
	return last.Command == o.Command && last.Result != state.Done
}
