package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"clusterctl/components/offsite"
	"clusterctl/phases/model/salvage"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Store holds the backups of one cluster, in its state directory and in its bucket.
type Store struct {
	Spec   *spec.Cluster
	State  *state.Dir
	Copies Copies // nil: the spec names no bucket

	HostKeys func() salvage.Keys // asks the control planes for keys that no state has; nil: they are not asked
}

// Keep copies a new backup to where the spec says, returns each, and deletes older ones where that was asked for. It does so also
// where there is no copy: the next ones would fill this machine's disk.
func (s Store) Keep(path string, prune *time.Duration) (out []Kept, err error) {
	here, err := Read(path)
	out = append(out, here)
	if err == nil && s.Copies != nil {
		var copied string
		if copied, err = CopyTo(s.Copies, path, s.State.Sealed); err != nil {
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

// Prune applies the spec's retention policy here and in the bucket. It also keeps all backups that are younger than keep.
func (s Store) Prune(keep time.Duration) error {
	policy, err := offsite.Policy(s.Spec)
	if err != nil {
		return err
	}
	policy.All = max(policy.All, keep)
	secrets, found, err := s.State.Secrets()
	if err != nil || !found { // Without keys, no backup is known to belong to the cluster.
		return err
	}
	of, err := s.owner()
	if err != nil {
		return err
	}
	of.uid = secrets.ClusterUID()
	now := time.Now()
	kept, err := List(s.State)
	kept = slices.DeleteFunc(kept, Kept.takenAfterUp) // The next runs delete these, so they must not displace another backup.
	for _, old := range expired(kept, of, policy, now) {
		err = errors.Join(err, s.State.RemoveBackup(old.Path))
	}
	if err != nil || s.Copies == nil {
		return err
	}
	kept, err = CopiesIn(s.Copies)
	withState, _ := newestKeys(of.filter(kept), of.history, now) // Newer uploads from hosts depend on it.
	for _, old := range expired(kept, of, policy, now) {
		if old.Path != withState.Path {
			err = errors.Join(err, RemoveCopy(s.Copies, old))
		}
	}
	return err
}

// owner identifies the cluster by its state. A state that came from a backup does not count, because another may replace it.
func (s Store) owner() (owner, error) {
	out := owner{name: s.Spec.Metadata.Name}
	secrets, found, err := s.State.Secrets()
	if err != nil || !found || s.State.Unpacked() {
		return out, err
	}
	id, _, err := s.State.Identity()
	out.uid, out.history = secrets.ClusterUID(), id.EtcdClusterID
	return out, err
}

// All returns those of this machine, and those that were copied, each the newest first.
func (s Store) All() (out []Kept, err error) {
	defer func() { warnUnreadable(s.State, out) }()
	local, err := List(s.State)
	if out = s.Ranked(local); err != nil || s.Copies == nil {
		return out, err
	}
	copied, err := CopiesIn(s.Copies)
	return append(out, s.Ranked(copied)...), err
}

// Ranked sorts the cluster's backups in place, with the newest data first.
func (s Store) Ranked(kept []Kept) []Kept {
	id, _, _ := s.State.Identity() // The list needs neither a state nor the key that decrypts it.
	return reorder(kept, owner{uid: id.ClusterUID, name: s.Spec.Metadata.Name, history: id.EtcdClusterID})
}

// s3 begins the names of copies, as Backups returns them.
const s3 = "s3://"

// Locate returns the path of a backup on this machine, where it brings a copy to. What a host has is named as before.
func (s Store) Locate(from string) (string, error) {
	switch {
	case from == Latest:
		return s.newest(s.State.Path(), s.rankLocal)
	case !strings.HasPrefix(from, s3):
		return from, spec.CheckRegular(from)
	case s.Copies == nil:
		return "", remedy.With(remedy.Refuse("--from %s: no backup bucket is configured", from), remedy.Do("set spec.etcd.backupBucket"))
	case from == s3+Latest:
		var err error
		if from, err = s.newest(s.Copies.String(), s.rankCopies); err != nil {
			return "", err
		}
	}
	name, ours := strings.CutPrefix(from, s.Copies.String())
	if !ours {
		return "", remedy.With(remedy.Refuse("--from %s: the path is outside the configured backup location %s", from, s.Copies), remedy.Do("list the available backups").Run("clusterctl", "etcd", "backups", s.Spec.Path))
	}
	return BringBack(s.Copies, name, s.State)
}

// NoneError reports that this machine or the bucket has no backup of the cluster.
type NoneError struct{ error }

func (e *NoneError) Unwrap() error { return e.error }

// newest returns the path of the cluster's backup with the newest data in a place.
func (s Store) newest(place string, rank func(owner) ([]Kept, error)) (string, error) {
	of, err := s.owner()
	if err != nil {
		return "", err
	}
	ranked, err := rank(of)
	if err != nil {
		return "", err
	}
	if len(ranked) == 0 {
		return "", &NoneError{remedy.With(remedy.Refuse("there is no backup of this cluster in %s", place), remedy.Do("specify a snapshot file: --from FILE"))}
	}
	warn(s.State, passedOver(ranked))
	return ranked[0].Path, nil
}

func (s Store) rankLocal(of owner) ([]Kept, error) {
	all, err := List(s.State)
	warnUnreadable(s.State, all)
	return candidatesForLatest(rank(of.filter(all), of.history, time.Now())), err
}

func (s Store) rankCopies(of owner) ([]Kept, error) {
	listed, err := listCopies(s.Copies)
	if err != nil {
		return nil, err
	}
	in := search{from: s.Copies, of: of, now: time.Now()}
	ranked, err := in.newest(listed)
	warnUnreadable(s.State, in.skipped)
	return ranked, err
}

// Latest names the newest backup of the state directory.
const Latest = "latest"

// BorrowState uses the state from beside a backup if the cluster's own is lost; see state.Dir.Borrow. The caller must call
// release even after an error.
func (s Store) BorrowState(from string) (release func(), err error) {
	release = func() {}
	err = s.withPackedState(from, func(sealed []byte) (err error) {
		if sealed, err = s.bestPack(from, sealed); err == nil {
			release, err = s.State.Borrow(sealed)
		}
		return err
	})
	return release, err
}

func (s Store) withPackedState(from string, use func(sealed []byte) error) error {
	_, found, err := s.State.Secrets() // the directory may hold backups alone
	if found && !s.State.Unpacked() || err != nil {
		return err
	}
	sealed, err := spec.ReadFile(from+state.PackedSuffix, spec.MaxDataSize)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = use(sealed)
	}
	if _, locked := errors.AsType[*state.SealedError](err); locked {
		return remedy.With(fmt.Errorf("cannot open %s, the cluster state that was saved with the backup: %w", from+state.PackedSuffix, err), remedy.Do("set CLUSTERCTL_AGE_IDENTITY to an age private key (or key file) that matches a public key in spec.state.ageRecipients"))
	}
	return err
}
