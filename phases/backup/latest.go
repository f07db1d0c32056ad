package backup

import (
	"fmt"
	"path"
	"slices"
	"time"

	"clusterctl/components/offsite/retention"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
)

const (
	// lookBack is how many records with a revision are compared if the object names have none.
	lookBack = 8
	// maxUnreadable ends a search in a bucket whose records cannot be read at all.
	maxUnreadable = 100
)

// search finds backups of one cluster in a bucket. It reads few records, however many the bucket has.
type search struct {
	from    Copies
	of      owner
	now     time.Time
	skipped []Kept // with unreadable records
}

// read reads a record and reports whether the backup is the cluster's. An unreadable record is skipped, but a bucket that
// does not respond is an error: an older backup must not be chosen because of a network fault.
func (s *search) read(k *Kept) (bool, error) {
	readRecord(s.from, k)
	if k.Unreadable == nil {
		return s.of.owns(*k), nil
	}
	if k.unanswered() || len(s.skipped) == maxUnreadable {
		return false, k.Unreadable
	}
	s.skipped = append(s.skipped, *k)
	return false, nil
}

// recent reads records in the order given, until it has enough of the cluster's to rank them.
func (s *search) recent(listed []Kept) ([]Kept, error) {
	var out []Kept
	wanted := lookBack
	for _, k := range listed {
		timed := hasTime(path.Base(k.Path)) // other names do not sort by age
		if wanted <= 0 && timed {
			continue
		}
		ours, err := s.read(&k)
		if err != nil {
			return nil, err
		}
		if !ours {
			continue
		}
		out = append(out, k)
		switch {
		case !timed || k.ranking().InFuture(s.now):
		case k.Record.Revision == 0: // it outranks all earlier backups
			wanted = 0
		default:
			wanted--
		}
	}
	return out, nil
}

func hasTime(name string) bool {
	_, err := time.Parse(retention.TimeLayout, fmt.Sprintf("%.*s", len(retention.TimeLayout), name))
	return err == nil
}

// newest returns the candidates in the order of rank, starting with the cluster's best backup. Only that one is
// certain to have its whole record. The result is empty if the cluster has no backup.
func (s *search) newest(listed []Kept) ([]Kept, error) {
	var named, others []Kept
	for _, k := range listed {
		b, tag := retention.ParseUpload(copyName(s.from, k))
		switch {
		case tag != "" && s.of.uid != "" && tag != retention.Tag(s.of.uid): // of another cluster
		case b.Revision > 0:
			k.Record = &Record{Taken: b.Taken}
			k.Record.ClusterID, k.Record.Revision = b.History, b.Revision
			named = append(named, k)
		default:
			others = append(others, k)
		}
	}
	others, err := s.recent(others)
	if err != nil {
		return nil, err
	}
	ranked := rank(append(named, others...), s.of.history, s.now)
	for len(ranked) > 0 && !s.of.owns(ranked[0]) {
		best := &ranked[0]
		history := best.Record.ClusterID
		if ours, err := s.read(best); err != nil || ours {
			return ranked, err
		}
		foreign := best.Record != nil
		ranked = slices.DeleteFunc(ranked[1:], func(k Kept) bool { return foreign && k.Record.ClusterID == history && !s.of.owns(k) })
	}
	return ranked, nil
}

// newestState returns the cluster's backup with the newest keys in its packed state.
func (s *search) newestState(listed []Kept) (Kept, bool, error) {
	recent, err := s.recent(slices.DeleteFunc(slices.Clone(listed), func(k Kept) bool { return !k.withState }))
	k, ok := newestKeys(recent, s.of.history, s.now)
	return k, ok, err
}

// newestKeys returns the backup whose packed state has seen the most rotations, and among those the newest.
func newestKeys(kept []Kept, history string, now time.Time) (Kept, bool) {
	ranked := rank(slices.DeleteFunc(slices.Clone(kept), func(k Kept) bool { return !k.withState }), history, now)
	if len(ranked) == 0 {
		return Kept{}, false
	}
	return slices.MaxFunc(ranked, func(a, b Kept) int { return a.Record.Turns - b.Record.Turns }), true
}

// passedOver describes a backup that was taken after the first one of ranked, but has older data. It is empty if there is none.
func passedOver(ranked []Kept) string {
	best := ranked[0].Record
	for _, k := range ranked[1:] {
		if r := k.Record; r.ClusterID == best.ClusterID && r.Taken.After(best.Taken) && r.Revision > 0 && r.Revision < best.Revision {
			return fmt.Sprintf("skipping %s: it was taken later than the chosen backup, but has older data (revision %d instead of %d)", k.Path, r.Revision, best.Revision)
		}
	}
	return ""
}

// warn prints a warning, unless text is empty.
func warn(dir *state.Dir, text string) {
	if text != "" {
		dir.Events.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "backup", Text: text})
	}
}

// warnUnreadable prints one warning for all backups whose records cannot be read.
func warnUnreadable(dir *state.Dir, kept []Kept) {
	unreadable := slices.DeleteFunc(slices.Clone(kept), func(k Kept) bool { return k.Unreadable == nil })
	switch len(unreadable) {
	case 0:
	case 1:
		warn(dir, unreadable[0].Unreadable.Error())
	default:
		warn(dir, fmt.Sprintf("%d backups have unreadable metadata; for example, %v", len(unreadable), unreadable[0].Unreadable))
	}
}
