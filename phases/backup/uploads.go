package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"clusterctl/components/offsite"
	"clusterctl/phases/model/access"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// uploadStateScript prints "failed" if the last backup failed, or "proven" if the upload report $1 is newer than the configuration $2.
const uploadStateScript = `if systemctl is-failed --quiet etcd-backup.service; then echo failed; elif [ "$1" -nt "$2" ]; then echo proven; fi`

// uploadScript runs the host's backup, and fails with the end of its log unless it has written the report $1 after the configuration $2.
const uploadScript = `systemctl start etcd-backup.service 2>/dev/null && [ "$1" -nt "$2" ] && exit
journalctl --quiet --identifier sh --unit etcd-backup.service --lines 3 --output cat >&2; exit 1`

// ProveUpload runs the backup of each host on which it has failed. Otherwise, it runs one backup, unless a host has
// recently uploaded with the current configuration. The spec must ask for uploads.
func (s Store) ProveUpload(ctx context.Context, e *access.Clients, now time.Time) error {
	run := func(name, script, title string) (string, error) {
		h, err := e.Hosts.Get(name)
		if err != nil {
			return "", err
		}
		out, err := h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script, title, offsite.ReportPath, offsite.ConfigPath}, Root: true})
		return strings.TrimSpace(string(out.Stdout)), err
	}
	members, byState := followersFirst(ctx, e), map[string][]string{}
	for _, name := range members {
		answer, err := run(name, uploadStateScript, "upload-state")
		if err != nil {
			return err
		}
		byState[answer] = append(byState[answer], name)
	}
	newest, err := newestUpload(ctx, e)
	due := byState["failed"]
	if len(due) == 0 && (len(byState["proven"]) == 0 || overdue(newest, now, s.Spec.BackupEvery())) {
		due = members[:min(1, len(members))]
	}
	for _, name := range due {
		if _, err := run(name, uploadScript, "upload"); err != nil {
			return remedy.With(fmt.Errorf("%s cannot upload a backup: %w", name, err), remedy.Do("check spec.etcd.backupBucket and the credentials in spec.etcd.backupUpload"))
		}
	}
	return err
}

// searchBucket returns a search for the cluster's backups, and the list to search in.
func (s Store) searchBucket() (*search, []Kept, error) {
	of, err := s.owner()
	if err != nil {
		return nil, nil, err
	}
	listed, err := listCopies(s.Copies)
	return &search{from: s.Copies, of: of, now: time.Now()}, listed, err
}

// IsRestorable reports whether the newest snapshot in the bucket is whole, and the bucket has an intact packed state with at
// least that many key rotations.
func (s Store) IsRestorable(turns int) (bool, error) {
	in, listed, err := s.searchBucket()
	if err != nil {
		return false, err
	}
	newest, found, err := in.newestState(listed)
	if err != nil || !found || newest.Record.Turns < turns {
		return false, err
	}
	if err = cmp.Or(s.checkUploadedKeys(newest), s.checkNewest(in, listed)); errors.Is(err, ErrDamaged) {
		return false, nil
	}
	return err == nil, err
}

// SaveKeysBesideNewest adds the packed state to the cluster's newest backup in the bucket, unless it has an intact one.
// It fails if that backup's snapshot is damaged. It needs no host.
func (s Store) SaveKeysBesideNewest() error {
	in, ranked, err := s.searchBucket()
	if err == nil {
		ranked, err = in.newest(ranked)
	}
	if err == nil && len(ranked) == 0 && len(in.skipped) > 0 {
		err = in.skipped[0].Unreadable
	}
	if err != nil || len(ranked) == 0 {
		return err
	}
	if err := s.checkSnapshot(ranked[0]); err != nil {
		return err
	}
	if ranked[0].withState {
		if err := s.checkUploadedKeys(ranked[0]); !errors.Is(err, ErrDamaged) {
			return err
		}
	}
	sealed, err := s.State.Pack()
	if err != nil {
		return err
	}
	if sealed == nil {
		return remedy.With(errors.New("the spec has no recipients to encrypt the keys for"), remedy.Do("set spec.state.ageRecipients"))
	}
	dir, err := os.MkdirTemp("", "clusterctl-keys-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path := filepath.Join(dir, "keys")
	if err := os.WriteFile(path, sealed, 0o600); err != nil {
		return err
	}
	return s.Copies.Upload(copyName(s.Copies, ranked[0])+state.PackedSuffix, path)
}
