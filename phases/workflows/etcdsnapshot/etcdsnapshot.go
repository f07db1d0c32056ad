// Package etcdsnapshot has the workflows that take, find, test and read etcd backups. Package restore replaces etcd's data.
package etcdsnapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/backup"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Take saves a snapshot in the state directory and in the bucket, and returns the copies. It takes no lock, and needs only
// one member that responds. If prune is not nil, Take then applies the retention policy, as Prune does.
func Take(ctx context.Context, s session.Session, prune *time.Duration) (out []backup.Kept, err error) {
	if _, err := s.Keys(); err != nil {
		return nil, err
	}
	if err := cmp.Or(s.Admit(nil, command.Backup), s.CheckRecipients()); err != nil {
		return nil, err
	}
	inv, err := hostsWithData(ctx, s)
	if err != nil {
		return nil, err
	}
	err = run.ConnectTo(ctx, s, run.Intent{Command: command.Backup}, inv, func(r *run.Run) error {
		screen := s.OpenScreen()
		defer screen.Close()
		out, err = Save(ctx, r, screen, prune)
		return err
	})
	return out, err
}

// Save is Take with the connections of a run.
func Save(ctx context.Context, r *run.Run, screen *session.Screen, prune *time.Duration) ([]backup.Kept, error) {
	path, unusable := snapshot(ctx, r, screen)
	if path == "" {
		for _, restore := range pending.List(pending.Records{Spec: r.Spec.Path, Restore: r.Env.Cluster.Begun}) {
			unusable = errors.Join(unusable, &remedy.RefusedError{Reasons: remedy.Problems{restore.Problem()}})
		}
		return nil, unusable
	}
	if unusable != nil {
		prune = nil // Older backups may be the only ones that restore.
	}
	out, err := r.Backups().Keep(path, prune)
	if err != nil {
		return out, errors.Join(unusable, fmt.Errorf("%w; the snapshot was saved locally as %s", err, path))
	}
	if unusable != nil {
		return out, fmt.Errorf("the snapshot was saved as %s, but %w", path, unusable)
	}
	if len(r.State.Sealed.Recipients) > 0 {
		if err := backup.NotePackedKeys(ctx, r.Env.Clients, out[0].Record.Encryption); err != nil {
			r.Log.Debug("note the packed keys", "error", err)
		}
	}
	return out, nil
}

// snapshot is backup.Take, which starts over if a proxy command ends its connection.
func snapshot(ctx context.Context, r *run.Run, screen *session.Screen) (string, error) {
	for resumed := 0; ; resumed++ {
		began := time.Now()
		if path, err := backup.Take(ctx, r.Env.Clients, r.State, screen); !r.ResumesAfter(ctx, resumed, began, err, screen) {
			return path, err
		}
	}
}

// hostsWithData returns the hosts of the spec. If the spec replaces every etcd member and is not applied yet, it returns
// the hosts of the last run.
func hostsWithData(ctx context.Context, s session.Session) (inventory.Inventory, error) {
	inv, err := s.Inventory(ctx)
	if err != nil {
		return inv, err
	}
	last, found, err := s.LastHosts(ctx)
	remains := func(h inventory.Host) bool {
		now, listed := inv.Get(h.Name)
		return listed && inv.RunsEtcd(now)
	}
	if err != nil || !found || last.ExternalEtcd || slices.ContainsFunc(last.Members(), remains) {
		return inv, err
	}
	return last, nil
}

// OnHosts returns the backups on the etcd hosts of the last run. It only warns if it cannot read them, because the other
// backups are listed without the cluster's keys.
func OnHosts(ctx context.Context, s session.Session) (out []backup.Kept) {
	inv, found, err := s.LastHosts(ctx)
	if err == nil && found {
		err = run.ConnectTo(ctx, s, run.Intent{}, inv, func(r *run.Run) error {
			out = r.Backups().OnHosts(ctx, r.Env.Clients)
			return nil
		})
	}
	if err != nil {
		s.Warnf("backup", "cannot list the backups on the etcd hosts (%s)", remedy.Headline(err))
	}
	return out
}

// Prune applies the retention policy to the state directory and the bucket. Backups younger than keep stay.
func Prune(s session.Session, keep time.Duration) error {
	if _, err := s.Keys(); err != nil {
		return err
	}
	return s.Backups().Prune(keep)
}
