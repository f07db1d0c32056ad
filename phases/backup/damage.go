package backup

import (
	"errors"
	"fmt"
	"strings"

	"clusterctl/phases/storage/state"
)

// ErrDamaged marks an object in the bucket that a restore could not use.
var ErrDamaged = errors.New("is damaged")

// checkSnapshot compares the size of an uploaded snapshot with its record. It does not download the snapshot.
func (s Store) checkSnapshot(k Kept) error {
	size, err := s.Copies.Size(strings.TrimPrefix(k.Path, s.Copies.String()))
	if err == nil && size < k.Record.Bytes { // Encryption only adds to the size.
		return fmt.Errorf("the newest off-site backup %s %w: it has %d of %d bytes", k.Path, ErrDamaged, size, k.Record.Bytes)
	}
	return err
}

// checkUploadedKeys decrypts the packed state beside an uploaded backup.
func (s Store) checkUploadedKeys(k Kept) error {
	name := copyName(s.Copies, k) + state.PackedSuffix
	sealed, _, err := s.Copies.Read(name)
	if err != nil {
		return err
	}
	return s.checkPacked(s.Copies.String()+name, sealed)
}

// checkPacked accepts a packed state for other recipients, because another operator may be able to open it.
func (s Store) checkPacked(name string, sealed []byte) error {
	if err := s.State.Sealed.Verify(sealed); err != nil && !errors.As(err, new(*state.SealedError)) {
		return fmt.Errorf("the copy of the keys in %s %w: %v", name, ErrDamaged, err)
	}
	return nil
}

// checkNewest checks the snapshot of the cluster's newest backup in the bucket, if there is one.
func (s Store) checkNewest(in *search, listed []Kept) error {
	ranked, err := in.newest(listed)
	if err != nil || len(ranked) == 0 {
		return err
	}
	return s.checkSnapshot(ranked[0])
}
