// Package up applies a spec. It is the workflow of up, upgrade and their plans.
package up

import (
	"context"
	"errors"
	"fmt"
	"time"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/command"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/provision/remedy"
)

// Preview plans the changes that Apply would make. The caller must close the run.
func Preview(ctx context.Context, s session.Session, intent run.Intent) (*run.Run, error) {
	intent.Command, intent.Primary = command.Up, true
	return run.Inspect(ctx, s, intent, check.Plan)
}

// Apply creates the cluster, or updates it to match the spec. The intent has the limits that the flags set.
func Apply(ctx context.Context, s session.Session, intent run.Intent) (*run.Result, error) {
	intent.Command, intent.Primary = command.Up, true
	intent.Complete, intent.Verify = complete, backUp
	return run.Reconcile(ctx, s, intent)
}

// complete ends the unfinished operations once all hosts match the spec and are uncordoned, and uses up the saved plan.
func complete(ctx context.Context, r *run.Run) (*run.Result, error) {
	result, err := run.Complete(ctx, r)
	if r.Settled {
		if failed := errors.Join(r.State.FinishReboot(), r.State.FinishReplacement(), r.Intent.Reviewed.UseUp(r.State)); failed != nil {
			return nil, errors.Join(err, failed)
		}
	}
	return result, err
}

// backUp leaves a backup away from the etcd hosts: on this machine, or in the bucket if the spec has one.
func backUp(ctx context.Context, r *run.Run) error {
	r.SaveAfterChanges(ctx)
	if err := verifyOffSiteBackup(ctx, r); err != nil {
		return err
	}
	r.ShareBundles()
	return nil
}

// verifyOffSiteBackup puts the current keys in the backup bucket, and has a host upload a backup.
func verifyOffSiteBackup(ctx context.Context, r *run.Run) (err error) {
	if !r.RequiresOffSite() || !r.Intent.Whole() {
		return nil
	}
	if len(r.State.Sealed.Recipients) > 0 {
		var saved bool
		if saved, err = r.Backups().IsRestorable(r.Env.Cluster.Secrets.Turns()); err == nil && (!saved || r.Recipients.Changes()) {
			_, err = etcdsnapshot.Save(ctx, r, r.Screen, nil)
		}
	}
	if err == nil && r.Spec.Spec.Etcd.BackupUpload != nil {
		err = r.Backups().ProveUpload(ctx, r.Env.Clients, time.Now())
	}
	if err == nil {
		return nil
	}
	// The cause is not wrapped, because its exit code could claim that nothing has changed.
	return remedy.With(fmt.Errorf("the spec is applied, but the off-site backup does not work: %v", err), remedy.Do("fix the cause, then run").Run("clusterctl", "up", r.Spec.Path))
}
