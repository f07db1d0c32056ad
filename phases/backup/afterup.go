package backup

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/model/access"
	"clusterctl/provision/event"
	"clusterctl/provision/timescale"
)

const (
	// afterUpPrefix starts the names of the snapshots that TakeAfterUp saves and prunes.
	afterUpPrefix = "up-"
	// afterUpCount is how many of them the state directory keeps.
	afterUpCount = 3
	// afterUpTimeout limits the delay that a slow connection adds to a run.
	afterUpTimeout = 15 * time.Minute
)

// TakeAfterUp saves a snapshot in the state directory, so that a cluster without a bucket survives the loss of its etcd
// hosts. If the snapshot is usable, it deletes the oldest ones from earlier calls. The results are those of Take.
func (s Store) TakeAfterUp(ctx context.Context, e *access.Clients, to event.Sink) (string, error) {
	ctx, cancel := timescale.WithTimeout(ctx, afterUpTimeout)
	defer cancel()
	if err := requireSpace(s.State.Path(), databaseSize(ctx, e)+localReserve); err != nil {
		return "", err
	}
	path, err := take(ctx, e, s.State, afterUpPrefix, to)
	if err != nil {
		return path, err
	}
	if err := s.pruneAfterUp(path); err != nil {
		warn(s.State, "cannot delete the snapshots of earlier runs: "+err.Error())
	}
	return path, nil
}

// databaseSize returns the size of the first member that responds, or zero.
func databaseSize(ctx context.Context, e *access.Clients) int64 {
	for _, name := range followersFirst(ctx, e) {
		if status, err := e.EtcdMember(ctx, name); err == nil {
			return status.DBSize
		}
	}
	return 0
}

// pruneAfterUp keeps the new snapshot, and the earlier ones with the newest data.
func (s Store) pruneAfterUp(newest string) error {
	of, err := s.owner()
	if err != nil {
		return err
	}
	all, err := List(s.State)
	earlier := slices.DeleteFunc(of.filter(all), func(k Kept) bool { return !k.takenAfterUp() || k.Path == newest })
	for i, k := range rank(earlier, of.history, time.Now()) {
		if i >= afterUpCount-1 {
			err = errors.Join(err, s.State.RemoveBackup(k.Path))
		}
	}
	return err
}

func (k Kept) takenAfterUp() bool { return strings.HasPrefix(filepath.Base(k.Path), afterUpPrefix) }

// candidatesForLatest returns the ranked local backups that --from latest chooses from. A snapshot from after an up counts
// only if there is no other: the operator may have taken a backup before that run in order to undo it.
func candidatesForLatest(ranked []Kept) []Kept {
	if others := slices.DeleteFunc(slices.Clone(ranked), Kept.takenAfterUp); len(others) > 0 {
		return others
	}
	return ranked
}

// NewestLocal returns when the cluster's newest backup in the state directory was taken, or zero if there is none.
func (s Store) NewestLocal() time.Time {
	of, err := s.owner()
	if err != nil {
		return time.Time{}
	}
	all, _ := List(s.State) // "etcd backups" reports a list that cannot be read.
	if ranked := rank(of.filter(all), of.history, time.Now()); len(ranked) > 0 {
		return ranked[0].Record.Taken
	}
	return time.Time{}
}
