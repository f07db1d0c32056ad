package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/state"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Store holds the backups of one cluster, in its state directory and in its bucket.
type Store struct {
	Spec   *spec.Cluster
	State  *state.Dir
	Copies Copies // nil: the spec names no bucket
}

// Keep copies a new backup to where the spec says, returns each, and deletes older ones where that was asked for. It does so also
// where there is no copy: the next ones would fill this machine's disk.
func (s Store) Keep(path string, prune *time.Duration) (out []Kept, err error) {
	here, err := Read(path)
	out = append(out, here)
	if err == nil && s.Copies != nil {
		var copied string
		if copied, err = CopyTo(s.Copies, path, s.State.Sealed.Recipients...); err != nil {
			err = fmt.Errorf("cannot copy the snapshot to %s: %w", s.Copies.String(), err)
		}
		out = append(out, Kept{Path: copied, Size: here.Size, Record: here.Record})
	}
	if prune != nil {
		if failed := s.Prune(*prune); failed != nil {
			err = errors.Join(err, fmt.Errorf("cannot delete old backups: %w", failed))
		}
	}
	return out, err
}

// Prune deletes backups of the cluster that may go, here and where they were copied to; see Outlived for keep.
func (s Store) Prune(keep time.Duration) error {
	secrets, found, err := s.State.Secrets()
	if err != nil || !found { // Without keys, no backup is known to belong to the cluster.
		return err
	}
	uid := secrets.ClusterUID()
	kept, err := List(s.State)
	for _, old := range Outlived(kept, uid, time.Now(), keep) {
		err = errors.Join(err, s.State.RemoveBackup(old.Path))
	}
	if err != nil || s.Copies == nil {
		return err
	}
	kept, err = CopiesIn(s.Copies)
	withState, _ := newestWithState(kept, uid) // Newer uploads from hosts depend on it.
	for _, old := range Outlived(kept, uid, time.Now(), keep) {
		if old.Path != withState.Path {
			err = errors.Join(err, RemoveCopy(s.Copies, old))
		}
	}
	return err
}

// All returns those of this machine, and those that were copied, each the newest first.
func (s Store) All() ([]Kept, error) {
	out, err := List(s.State)
	if err != nil || s.Copies == nil {
		return out, err
	}
	copied, err := CopiesIn(s.Copies)
	return append(out, copied...), err
}

// s3 begins the names of copies, as Backups returns them.
const s3 = "s3://"

// Locate returns the path of a backup on this machine, where it brings a copy to. What a host has is named as before.
func (s Store) Locate(from string) (string, error) {
	switch {
	case from == Latest:
		all, err := List(s.State)
		if err != nil {
			return "", err
		}
		return s.newest(all, s.State.Path())
	case !strings.HasPrefix(from, s3):
		return from, nil
	case s.Copies == nil:
		return "", remedy.Refuse("--from %s: no backup bucket is configured; %s", from, remedy.Text("set spec.etcd.backupBucket"))
	case from == s3+Latest:
		all, err := CopiesIn(s.Copies)
		if err == nil {
			from, err = s.newest(all, s.Copies.String())
		}
		if err != nil {
			return "", err
		}
	}
	name, ours := strings.CutPrefix(from, s.Copies.String())
	if !ours {
		return "", remedy.Refuse("--from %s: the path is outside the configured backup location %s; %s", from, s.Copies, remedy.Textf("list the available backups: clusterctl etcd backups %s", s.Spec.Path))
	}
	return BringBack(s.Copies, name, s.State)
}

// newest returns the path of the cluster's newest of all backups in a place. Where the state is lost its own have its name.
func (s Store) newest(all []Kept, place string) (string, error) {
	uid := ""
	stored, found, err := s.State.Secrets()
	if err != nil {
		return "", err
	}
	if found && !s.State.Unpacked() {
		uid = stored.ClusterUID()
	} else {
		all = slices.DeleteFunc(all, func(k Kept) bool { return k.Record == nil || k.Record.Cluster != s.Spec.Metadata.Name })
	}
	kept, ok := Newest(all, uid, time.Now())
	if !ok {
		return "", remedy.Refuse("there is no backup of this cluster in %s; %s", place, remedy.Text("specify a snapshot file: --from FILE"))
	}
	return kept.Path, nil
}

// Latest names the newest backup of the state directory.
const Latest = "latest"

// UnpackState brings back the state from beside the backup, where it is lost.
func (s Store) UnpackState(from string) error {
	_, found, err := s.State.Secrets() // the directory may hold backups alone
	if found && !s.State.Unpacked() || err != nil {
		return err
	}
	sealed, err := os.ReadFile(from + state.PackedSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = s.State.Unpack(sealed)
	}
	if _, locked := errors.AsType[*state.SealedError](err); locked {
		return remedy.With(fmt.Errorf("cannot open %s, the cluster state that was saved with the backup: %w", from+state.PackedSuffix, err), "set CLUSTERCTL_AGE_IDENTITY to an age private key (or key file) that matches a public key in spec.state.ageRecipients")
	}
	return err
}
