package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"clusterctl/phases/model/access"
	"clusterctl/provision/timescale"
)

const (
	// evacuationTimeout keeps a failing disk from blocking the replacement of its host.
	evacuationTimeout = 15 * time.Minute
	// localReserve is the space that copies of a host's backups leave free for the state.
	localReserve = 512 << 20
)

// Evacuate copies the automatic backups of a host to the state directory, newest first, and to the bucket unless the
// host uploads them itself. It skips damaged and already copied files, and returns the number of new copies.
func (s Store) Evacuate(ctx context.Context, e *access.Clients, name string) (copied int, err error) {
	ctx, cancel := timescale.WithTimeout(ctx, evacuationTimeout)
	defer cancel()
	h, err := e.Hosts.Get(name)
	if err != nil {
		return 0, err
	}
	all, err := snapshotsOn(ctx, h)
	uploads, size := s.Copies != nil && s.Spec.Spec.Etcd.BackupUpload == nil, int64(0)
	for _, b := range slices.Backward(all) {
		if _, missing := os.Stat(filepath.Join(s.State.BackupDir(), fetchedName(b.Name, name))); missing == nil || snapshotDamaged(ctx, h, b.Name) {
			continue
		}
		if stop := errors.Join(ctx.Err(), requireSpace(s.State.Path(), size+localReserve)); stop != nil {
			return copied, errors.Join(err, stop)
		}
		path, failed := Fetch(ctx, e, s.State, h, b.Name)
		if failed == nil {
			kept, _ := Read(path) // Only the size is needed, as an estimate for the next file.
			copied, size = copied+1, kept.Size
		}
		if failed == nil && uploads {
			_, failed = s.Keep(path, nil)
			uploads = failed == nil
		}
		err = errors.Join(err, failed)
	}
	return copied, err
}

func requireSpace(dir string, bytes int64) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil {
		return fmt.Errorf("cannot check the free space in %s: %w", dir, err)
	}
	if free := int64(disk.Bavail) * int64(disk.Bsize); free < bytes {
		return fmt.Errorf("%s has only %d MiB free", dir, free>>20)
	}
	return nil
}
