package run

import (
	"context"
	"fmt"
	"slices"

	"clusterctl/phases/backup"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// SaveBeforeChanges takes a snapshot before an upgrade, a purge or the departure of an etcd host, or if the intent needs one.
// It also copies the backups of such a host. A failure does not stop an emergency.
func (r *Run) SaveBeforeChanges(ctx context.Context) error {
	c := r.Env.Cluster
	if !r.Changes() || r.fresh {
		return nil
	}
	departing := departingMembers(c)
	requested := r.Intent.NeedsSnapshot != nil && r.Intent.NeedsSnapshot(c)
	required := (len(r.Path.Stops) > 0 || requested) && engine.Steps(r.Planned) > 0
	deletes := (len(departing) > 0 || r.Intent.Remove.Purge) && !r.Intent.Unprotected
	if required || deletes {
		switch err := r.saveSnapshot(ctx); {
		case err == nil && required && !requested:
			r.markUpgrade(ctx)
		case err == nil:
		case c.Inventory.ExternalEtcd: // Its administrator may forbid snapshots.
			r.Screen.Warn("backup", "the external etcd was not backed up", err)
		case r.State.Emergency && !required:
			r.Screen.Warn("backup", "continuing without a new snapshot", err)
		default:
			return err
		}
	}
	for _, h := range departing {
		if !c.Hosts[h.Name].Condition.Responds() || slices.ContainsFunc(c.LeaveWith(h.Name), func(l cluster.Leaver) bool { return l.Host.Name == h.Name && l.Away }) {
			continue
		}
		copied, err := r.Backups().Evacuate(ctx, r.Env.Clients, h.Name)
		if copied > 0 {
			r.Screen.Note("backup", fmt.Sprintf("copied the backups of %s to %s (files: %d)", h.Name, r.State.BackupDir(), copied))
		}
		if err != nil {
			r.Screen.Warn("backup", "cannot keep all backups of "+h.Name, err)
		}
	}
	return context.Cause(ctx)
}

// SaveAfterChanges keeps a snapshot on this machine if the run has changed a cluster that has no backup bucket. It takes none
// if the run has one from before its changes, which the operator may need to undo them. A failure is only a warning.
func (r *Run) SaveAfterChanges(ctx context.Context) {
	wanted := r.Copies == nil && r.Spec.BackupEvery() > 0 && !r.Env.Cluster.Inventory.ExternalEtcd
	if !wanted || !r.changed || r.backedUp || !r.Intent.Whole() {
		return
	}
	switch path, err := r.Backups().TakeAfterUp(ctx, r.Env.Clients, r.Screen); {
	case path == "":
		r.Screen.Advise("backup", remedy.Problemf("no etcd snapshot was saved on this machine: %s", remedy.Headline(err)).
			With(remedy.Do("to try again").Run("clusterctl", "etcd", "backup", r.Spec.Path)))
	case err != nil:
		r.Screen.Warn("backup", "the snapshot "+path+" may not restore", err)
	default:
		r.Screen.Note("backup", "saved an etcd snapshot to "+path)
	}
}

// departingMembers returns the etcd hosts that the run removes, demotes or replaces.
func departingMembers(c *cluster.Model) []inventory.Host {
	return slices.DeleteFunc(c.Before.Members(), func(before inventory.Host) bool {
		now, stays := c.Inventory.Get(before.Name)
		if !stays {
			return !slices.ContainsFunc(c.Departing(), func(l cluster.Leaver) bool { return l.Host.Name == before.Name })
		}
		return c.Inventory.RunsEtcd(now) && now.Name != c.Replace.Host
	})
}

// saveSnapshot stores a snapshot locally and in the bucket, because the disk of a pipeline's machine may go with the job.
// Only an emergency continues if the snapshot would not restore, or if its upload fails.
func (r *Run) saveSnapshot(ctx context.Context) error {
	path, err := backup.Take(ctx, r.Env.Clients, r.State, r.Screen)
	switch {
	case path == "":
		return err
	case err != nil && !r.State.Emergency:
		return fmt.Errorf("the snapshot was saved as %s, but %w", path, err)
	case err != nil:
		r.Screen.Warn("backup", "the snapshot may not restore", err)
	}
	r.backedUp = true
	r.Screen.Note("backup", "saved an etcd snapshot to "+path)
	if _, err := r.Backups().Keep(path, nil); err != nil && r.RequiresOffSite() && !r.State.Emergency {
		return remedy.With(err, remedy.Do("to continue with only the local snapshot, add --skip-check offsite-backup"))
	} else if err != nil {
		r.Screen.Warn("backup", "the snapshot was saved only locally", err)
	}
	return nil
}

// markUpgrade records in etcd that an upgrade has started.
func (r *Run) markUpgrade(ctx context.Context) {
	if r.Env.Cluster.Inventory.ExternalEtcd {
		return
	}
	if err := backup.MarkUpgrade(ctx, r.Env.Clients); err != nil {
		r.Screen.Warn("backup", "backups from the middle of this upgrade may count as the previous version", err)
	}
}

// saveSuperseded stops a second etcd cluster and saves its data, before the run cleans up its hosts.
func (r *Run) saveSuperseded(ctx context.Context) error {
	for _, l := range r.Env.Cluster.Leaving {
		if !r.Env.Cluster.Hosts[l.Host.Name].Superseded || l.Away {
			continue
		}
		path, err := backup.StopAndSave(ctx, r.Env.Clients, r.State, l.Host)
		if err != nil {
			return fmt.Errorf("cannot save the etcd data of %s before its removal: %w", l.Host.Name, err)
		}
		if path != "" {
			r.Screen.Note("backup", "saved the superseded etcd data of "+l.Host.Name+" to "+path)
		}
	}
	return nil
}
