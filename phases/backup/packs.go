package backup

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

// pack is the state that was saved with a backup.
type pack struct {
	source string // its file or object
	sealed []byte
	keys   *pki.Secrets
}

// packSearch opens the packed states of one cluster, and remembers what it could not read.
type packSearch struct {
	Store
	uid    string
	unread []error
}

func (s *packSearch) note(err error) {
	if err != nil {
		s.unread = append(s.unread, err)
	}
}

func (s *packSearch) describeUnread() string {
	if len(s.unread) == 0 {
		return ""
	}
	return fmt.Sprintf("%d of the possible sources could not be read (for example, %v)", len(s.unread), s.unread[0])
}

// all yields the states beside a snapshot file and in the state directory, and then those in the bucket, each group with the
// most rotations first. It skips a state whose backup has a record that is not wanted.
func (s *packSearch) all(beside string, wanted func(*Record) bool) iter.Seq[pack] {
	return func(yield func(pack) bool) {
		each := func(kept []Kept, read func(Kept) (source string, sealed []byte, err error)) bool {
			slices.SortStableFunc(kept, func(a, b Kept) int {
				return cmp.Or(b.Record, new(Record)).Turns - cmp.Or(a.Record, new(Record)).Turns
			})
			for _, k := range kept {
				if k.Record != nil && (k.Record.ClusterUID != s.uid || !wanted(k.Record)) {
					continue
				}
				var p pack
				var err error
				if p.source, p.sealed, err = read(k); err == nil {
					p.keys, err = s.State.PackedKeys(p.sealed)
				}
				if err != nil {
					s.note(fmt.Errorf("%s: %w", p.source, err))
				} else if p.keys.ClusterUID() == s.uid && !yield(p) {
					return false
				}
			}
			return true
		}
		if each(s.local(beside), readLocalPack) && s.Copies != nil {
			each(s.offSite(), s.readOffSitePack)
		}
	}
}

func (s *packSearch) local(beside string) (out []Kept) {
	for _, dir := range slices.Compact([]string{filepath.Dir(beside), s.State.BackupDir()}) {
		entries, err := os.ReadDir(dir)
		if !errors.Is(err, os.ErrNotExist) {
			s.note(err)
		}
		for _, e := range entries {
			if name, packed := strings.CutSuffix(e.Name(), state.PackedSuffix); packed {
				k, _ := Read(filepath.Join(dir, name)) // The state is useful without its snapshot and its record.
				out = append(out, Kept{Path: filepath.Join(dir, name), Record: k.Record})
			}
		}
	}
	return out
}

func readLocalPack(k Kept) (string, []byte, error) {
	sealed, err := spec.ReadFile(k.Path+state.PackedSuffix, spec.MaxDataSize)
	return k.Path + state.PackedSuffix, sealed, err
}

func (s *packSearch) offSite() []Kept {
	listed, err := listCopies(s.Copies)
	if err == nil {
		listed, err = readRecords(s.Copies, slices.DeleteFunc(listed, func(k Kept) bool { return !k.withState }))
	}
	s.note(err)
	return listed
}

func (s *packSearch) readOffSitePack(k Kept) (string, []byte, error) {
	name := copyName(s.Copies, k) + state.PackedSuffix
	sealed, _, err := s.Copies.Read(name)
	return s.Copies.String() + name, sealed, err
}

// bestPack returns the state to restore a snapshot with: its own, unless another one decrypts data that its own cannot, or
// proves to be a successor. Surviving hosts accept no outdated state, and keys that were rotated out must not return.
func (s Store) bestPack(snapshot string, own []byte) ([]byte, error) {
	keys, err := s.State.PackedKeys(own)
	if err != nil {
		return nil, err
	}
	needed, _ := sample(s.Spec, snapshot) // Verify and Keys report a damaged file.
	decrypts := func(p pack) bool { return len(needed.missingIn(p.keys)) == 0 }
	best, search := pack{sealed: own, keys: keys}, &packSearch{Store: s, uid: keys.ClusterUID()}
	for p := range search.all(snapshot, func(r *Record) bool { return !decrypts(best) || r.Turns > best.keys.Turns() }) {
		if decrypts(p) && !decrypts(best) || p.keys.Succeeds(best.keys) && (decrypts(p) || !decrypts(best)) {
			best = p
		}
	}
	if best.source != "" {
		warn(s.State, "the state that was saved with the backup is outdated; using "+best.source)
	}
	if unread := search.describeUnread(); unread != "" {
		warn(s.State, "another backup may have a newer state; "+unread)
	}
	return best.sealed, nil
}
