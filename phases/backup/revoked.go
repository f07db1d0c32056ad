package backup

import (
	"errors"
	"strings"
	"time"

	"clusterctl/provision/remedy"
)

// Revoked returns the cluster's backups from before the last revocation of its state, on this machine and in the bucket.
// If there are any, successor is the newest later backup that includes the keys. It is in the bucket if there is one.
func (s Store) Revoked() (old []Kept, successor Kept, err error) {
	id, _, err := s.State.Identity()
	if err != nil {
		return nil, Kept{}, err
	}
	if id.RevokedTurns == 0 {
		return nil, Kept{}, remedy.With(remedy.Refuse("the state of cluster %q records no finished revocation of its keys", s.Spec.Metadata.Name),
			remedy.Do("replace the keys first").Run("clusterctl", "certs", "revoke", s.Spec.Path, "--leaked", "state"))
	}
	of, err := s.owner()
	if err != nil {
		return nil, Kept{}, err
	}
	all, err := s.All()
	if err != nil {
		return nil, Kept{}, err
	}
	var later []Kept
	for _, k := range of.filter(all) {
		switch {
		case k.Record.Turns < id.RevokedTurns:
			old = append(old, k)
		case s.Copies == nil || isCopy(k) && (k.withState || len(s.State.Sealed.Recipients) == 0):
			later = append(later, k)
		}
	}
	if len(old) == 0 {
		return nil, Kept{}, nil
	}
	if later = rank(later, of.history, time.Now()); len(later) == 0 {
		return nil, Kept{}, remedy.With(remedy.Refuse("no backup away from the hosts has the new keys, so the older ones are kept"),
			remedy.Do("take one").Run("clusterctl", "etcd", "backup", s.Spec.Path))
	}
	return old, later[0], nil
}

func isCopy(k Kept) bool { return strings.HasPrefix(k.Path, s3) }

// Delete removes backups from this machine and from the bucket. It continues after a failure.
func (s Store) Delete(backups []Kept) (err error) {
	for _, k := range backups {
		if isCopy(k) {
			err = errors.Join(err, RemoveCopy(s.Copies, k))
		} else {
			err = errors.Join(err, s.State.RemoveBackup(k.Path))
		}
	}
	return err
}
