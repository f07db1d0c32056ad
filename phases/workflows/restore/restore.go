// Package restore replaces etcd's data with a backup. It is the workflow of "etcd restore".
package restore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"clusterctl/components/balancer"
	"clusterctl/phases/backup"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/preflight"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/salvage"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/provision/remedy"
)

// Options are the flags of a restore.
type Options struct {
	etcdsnapshot.Source
	KeepVersion bool // the backup may be of an earlier minor version than the spec
}

// Result is how a restore has ended.
type Result struct {
	*run.Result
	From string // the source, which the operator may have chosen for --from latest
}

// Restore gives the etcd hosts of the spec the data of a backup, in two runs. The first run follows Runbook: it
// stops the control plane, replaces the data, and starts the control plane again. The second run applies
// the spec to the restored cluster, and prompts only for an impact that
// the first plan lacked. If the spec has the backup's earlier minor version, the cluster
// is downgraded to it. The same command continues an interrupted restore.
func Restore(ctx context.Context, s session.Session, options Options) (*Result, error) {
	if err := cmp.Or(s.RequireOwnEtcd(), s.Deadline.Check("the restore")); err != nil {
		return nil, err
	}
	s.Deadline = engine.Deadline{} // The cluster is down until the restore has finished.
	s.State.Emergency = true
	first, release, err := prepare(ctx, s, options)
	if other, chosen := errors.AsType[*otherSource](err); chosen {
		release()
		options.From = other.from
		first, release, err = prepare(ctx, s, options)
	}
	defer release()
	if err != nil {
		return nil, err
	}
	defer first.Close()
	result, err := execute(ctx, s, first)
	if result == nil {
		return nil, err
	}
	return &Result{result, options.From}, err
}

// prepare gets the backup and plans the first run. The caller must call release even after an error.
func prepare(ctx context.Context, s session.Session, options Options) (first *run.Run, release func(), err error) {
	from, release, err := etcdsnapshot.Locate(s, options.Source)
	if _, none := errors.AsType[*backup.NoneError](err); none && options.From == backup.Latest {
		err = chooseRemote(ctx, s, options, err)
	}
	if err != nil {
		return nil, release, err
	}
	kept, err := etcdsnapshot.Fetch(ctx, s, baseIntent(nil), from)
	if err != nil {
		return nil, release, err
	}
	if first, err = planData(ctx, s, kept, options); err != nil {
		return nil, release, err
	}
	sources := first.Backups().Sources(ctx, first.Env.Clients)
	if err := chooseNewer(ctx, first, sources, kept, options); err != nil {
		first.Close()
		return nil, release, err
	}
	describeRisks(ctx, first, sources, kept, options)
	return first, release, nil
}

// execute applies the first run, and then plans and applies the second.
func execute(ctx context.Context, s session.Session, first *run.Run) (*run.Result, error) {
	s.Spec = first.Spec // It has the running version if the spec's upgrade stays pending.
	second, before := specIntent(first), listObjects(ctx, s, first.Isolated)
	first.Intent.Later = func(ctx context.Context, r *run.Run) *session.Impact { return r.Foresee(ctx, second) }
	first.Notef("the backup's objects can require further changes, such as kubelet restarts or the removal of old nodes; the command then shows another plan")

	// A run that returns a result has restored the data. Its error only names skipped workers, which the second run reports too.
	if result, err := first.Execute(ctx); result == nil {
		return nil, err
	}
	first.Close()

	result, err := run.Reconcile(ctx, s, second)
	if err == nil {
		warnOfLostObjects(s, before, listObjects(ctx, s, second.Isolated))
	}
	return result, remedy.AfterChange("the data is restored, but the spec is not applied", err)
}

// planData verifies the backup and its keys, and plans the first run. It changes nothing.
func planData(ctx context.Context, s session.Session, kept backup.Kept, options Options) (*run.Run, error) {
	snapshot, err := s.Backups().Verify(kept, options.Database)
	if err != nil {
		return nil, err
	}
	keys, err := encryptionKeys(ctx, s, kept)
	if err != nil {
		return nil, err
	}
	if err := refuseNewerBackup(s.Spec, kept); err != nil {
		return nil, err
	}
	intent := dataIntent(s, snapshot, keys)
	intent.Policy.Backup = backup.Version(kept)
	r, err := inspectEvicting(ctx, s, intent)
	if err != nil {
		for _, note := range keys.Notes[1:] { // The first note is the age of the backup. The others say where its keys are.
			s.Warnf("backup", "%s", note)
		}
		return nil, err
	}
	if err := cmp.Or(checkVersion(r, kept, options), authenticateState(r)); err != nil {
		r.Close()
		return nil, err
	}
	for _, l := range r.Model().Leaving { // The host checks cover only the hosts of the spec.
		r.Findings = append(r.Findings, preflight.Covered(l.Host.Name, r.Observed.Reports[l.Host.Name].CoveringMount)...)
	}
	return r, nil
}

// inspectEvicting plans the first run without a dead minority of servers. Such a host returns with the previous data, so the
// API servers must reach etcd through the balancer, which avoids a member without a leader.
func inspectEvicting(ctx context.Context, s session.Session, intent run.Intent) (*run.Run, error) {
	r, err := run.Inspect(ctx, s, intent, check.Plan)
	if err != nil {
		return nil, err
	}
	c := r.Model()
	if intent.Evicted = c.DeadMinority(); len(intent.Evicted) == 0 {
		return r, nil
	}
	dead := strings.Join(intent.Evicted, ", ")
	if len(c.Inventory.Members()) > 1 && !balancer.BalancesEtcd(c.Node(c.Inventory.ControlPlanes()[0])) {
		r.Note(remedy.Problemf("the bundle is too old for a restore that skips %s", dead).With(remedy.Do("to restore without these hosts, remove them from the spec")))
		return r, nil
	}
	r.Close()
	intent.Notes = append(slices.Clip(intent.Notes), remedy.Problemf("these hosts are down, and will not be members of the restored etcd cluster: %s", dead))
	return run.Inspect(ctx, s, intent, check.Plan)
}

// encryptionKeys returns the key change that lets the API servers decrypt the Secrets in the backup. It asks the control
// planes for a key that the state lacks.
func encryptionKeys(ctx context.Context, s session.Session, kept backup.Kept) (inputs.KeyChange, error) {
	store := s.Backups()
	store.HostKeys = func() (keys salvage.Keys) {
		err := run.Connect(ctx, s, baseIntent(nil), func(r *run.Run) error {
			keys = backup.HostKeys(ctx, r.Env.Clients)
			return nil
		})
		keys.Unread = errors.Join(keys.Unread, err)
		return keys
	}
	return store.Keys(kept)
}

// completeData ends the first run. It records that every etcd member has the data of the backup.
func completeData(ctx context.Context, r *run.Run) (*run.Result, error) {
	if err := reconnectPods(ctx, r.Env, r.Screen); err != nil {
		return nil, err
	}
	if err := r.Prepared.Restored(r.State); err != nil {
		return nil, err
	}
	return &run.Result{}, nil
}
