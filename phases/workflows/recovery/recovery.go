// Package recovery rebuilds a lost or outdated state from the hosts. It is the workflow of "state recover".
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/components/linux"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/salvage"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/phases/workflows/rotate"
	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Recover saves a state with the keys that the hosts have, applies the spec, and replaces the CAs whose keys no host has.
// An existing state must be outdated, or belong to an unfinished recovery.
func Recover(ctx context.Context, s session.Session) (*run.Result, error) {
	stored, err := completeState(s)
	if err != nil {
		return nil, err
	}
	resumes := stored != nil && (len(stored.LostAuthorities()) > 0 || s.RepeatsUnfinishedRun())
	s, end := s.StayVisible()
	defer end()
	w := rotate.New(s, command.RecoverState)
	switch intent, inv, err := readHosts(ctx, s, stored); {
	case err == nil:
		if err := save(ctx, s, intent, inv); err != nil {
			return nil, err
		}
		if err := w.Stage(ctx, inputs.KeyChange{}, false); err != nil {
			return w.Result, fmt.Errorf("the state is saved, but its recovery is not finished; %w", err)
		}
	case stored == nil:
		return nil, err
	case !resumes && !errors.Is(err, errStateAhead):
		return nil, remedy.Refuse("cluster %s already has a state in %v; %v", s.Name(), s.State, err)
	}
	if stored, err = s.Keys(); err != nil {
		return w.Result, err
	}
	err = w.Advance(ctx, rekey.Request{Materials: stored.LostAuthorities()})
	return w.Result, cmp.Or(err, w.BackUpKeys(ctx))
}

// completeState returns the stored keys, or nil if the state lacks its keys or its identity.
func completeState(s session.Session) (*pki.Secrets, error) {
	stored, hasKeys, err := s.State.Secrets()
	if err != nil {
		return nil, err
	}
	if _, hasIdentity, err := s.State.Identity(); err != nil || !hasKeys || !hasIdentity {
		return nil, err
	}
	return stored, nil
}

// errStateAhead is the evidence of a recovery that has saved the state and changed no host yet.
var errStateAhead = errors.New("the state has newer keys than the hosts")

// readHosts returns the hosts, and an intent with their keys. stored is nil if the state is lost.
func readHosts(ctx context.Context, s session.Session, stored *pki.Secrets) (intent run.Intent, inv inventory.Inventory, err error) {
	if inv, err = existingHosts(ctx, s); err != nil {
		return intent, inv, err
	}
	pool := host.NewPool(inv, s.Login)
	defer func() { _ = pool.Close() }()
	running, err := salvage.Read(ctx, s.Name(), inv, pool, s.Parallel)
	if err != nil {
		err = fmt.Errorf("cannot recover the state: %w", err)
		if errors.Is(err, fs.ErrNotExist) && s.Spec.Spec.Provider.MakesHosts() {
			err = remedy.With(err, remedy.Do("the hosts have no copy of a generated SSH key").Then("if the spec has no keyPath, restore %s from a backup", filepath.Join(s.State.Path(), "ssh")))
		}
		return intent, inv, err
	}
	intent = rotate.Intent(command.RecoverState)
	intent.Inputs = func(src *inputs.Sources) { src.Salvage = running }
	switch keys := &running.Keys; {
	case stored == nil && len(running.MayHaveData) > 0 && !s.Spec.Spec.Provider.MakesHosts(): // A provider knows all its machines.
		found := []finding.Finding{{Check: finding.StaleState, Severity: finding.SeverityError,
			Message: fmt.Sprintf("no etcd data was found on the spec's hosts, and the spec lacks hosts that may have it (%s)", strings.Join(running.MayHaveData, ", ")),
			Remedy:  remedy.Do("list those hosts in the spec, even if they are lost, and recover the state again")}}
		return intent, inv, cmp.Or(s.Operator.ShowFindings(found), finding.Verdict(found))
	case stored == nil:
	case keys.ClusterUID == stored.ClusterUID() && (keys.Turns > stored.Turns() || stored.LacksEncryptionKey(*keys)):
		keys.Outdated, keys.Turns = stored, max(keys.Turns, stored.Turns())
		running.Notes[0] = "the state is outdated; its encryption keys stay available for older backups, and a copy of it is kept in " + s.State.CopyPath(stored.Turns())
	case keys.Turns == stored.Turns() && missedRestore(s.State, running.Identity):
		intent.Question = "Record the hosts' etcd cluster in the state?"
		intent.Notes = remedy.Notes("the state is from before a restore; its keys stay unchanged, and a copy of it is kept in " + s.State.CopyPath(stored.Turns()))
		return intent, inv, nil
	case keys.ClusterUID != stored.ClusterUID() || keys.Turns == stored.Turns():
		return intent, inv, errors.New("no host has newer keys of that cluster")
	default:
		return intent, inv, errStateAhead
	}
	intent.Question = fmt.Sprintf("Save the rebuilt state of cluster %q?", s.Name())
	intent.Notes = append(remedy.Notes(running.Notes...), remedy.Problemf("further runs apply the spec, switch to any new etcd and front-proxy CAs, and restart the control plane").
		With(remedy.Do("afterwards, take a backup").Run("clusterctl", "etcd", "backup", s.Spec.Path)))
	return intent, inv, nil
}

// existingHosts returns the hosts of the spec that have a machine.
func existingHosts(ctx context.Context, s session.Session) (inv inventory.Inventory, err error) {
	refuse := func(err error) error {
		return remedy.With(remedy.Refuse("cannot find the cluster's machines: %v; the hosts have no copy of the Pulumi state or of generated SSH keys", err),
			remedy.Do("restore these first, or list the machines in a spec with the ssh provider").Then("see docs/guides/disaster-recovery.md"))
	}
	var changes []provision.Change
	if s.Spec.Spec.Provider.MakesHosts() {
		if changes, err = s.Provider.Preview(ctx, s.Spec); err != nil {
			return inv, refuse(err)
		}
	}
	inv, err = s.Inventory(ctx)
	absent := run.Absent(changes)
	if len(absent) > 0 && !slices.ContainsFunc(inv.ControlPlanes(), func(h inventory.Host) bool { return !absent[h.Name].Absent() }) {
		err = refuse(cmp.Or(err, errors.New("the provider would create or start machines")))
	}
	inv.Hosts = slices.DeleteFunc(slices.Clone(inv.Hosts), func(h inventory.Host) bool { return absent[h.Name] == cluster.NotCreated })
	return inv, err
}

// missedRestore reports whether a control plane names an etcd cluster of which the state knows nothing.
func missedRestore(dir *state.Dir, seen linux.IdentityFile) bool {
	id, _, err := dir.Identity()
	_, removed := inventory.Inventory{Hosts: id.Uncleaned}.Get(seen.Host)
	return err == nil && id.ClusterUID == seen.UID && id.EtcdClusterID != seen.EtcdClusterID && id.Restore == nil && !removed
}

// save stores the rebuilt state. It depends on no bundle and no check of the spec, because every repair needs a state.
func save(ctx context.Context, s session.Session, intent run.Intent, inv inventory.Inventory) error {
	r, err := run.Open(ctx, s, intent, inv)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := r.RequireClock(ctx); err != nil {
		return err
	}
	found, err := check.State(ctx, check.Input{Env: r.Env, State: s.State, Fresh: r.Prepared.Fresh, Unattended: s.Unattended})
	if err := cmp.Or(err, s.Operator.ShowFindings(slices.DeleteFunc(slices.Clone(found), finding.Finding.IsRefusal)), finding.Verdict(found)); err != nil {
		return err
	}
	if recipients, err := s.State.Recipients(); err == nil && recipients.Changes() { // The check has reported an error.
		intent.Notes = append(intent.Notes, remedy.Problem{Cause: "saving the state will also " + recipients.Describe()})
	}
	if err := s.Operator.ShowPlan(session.Plan{Cluster: s.Name(), Notes: intent.Notes}); err != nil {
		return err
	}
	if err := s.Approve(ctx, nil, intent.Question, false); err != nil {
		return err
	}
	return s.WithLocks(ctx, session.LockRequest{Hosts: inv, Need: lock.Any}, func(context.Context, *session.Locked) error {
		if !r.Prepared.Fresh { // Otherwise, Found keeps the copy.
			if err := s.State.KeepCopy(r.Model().Secrets.Turns()); err != nil {
				return err
			}
		}
		if err := r.Prepared.Found(s.State); err != nil {
			return err
		}
		if err := r.Prepared.Save(s.State); err != nil {
			return err
		}
		return s.RecordAction(nil)
	})
}
