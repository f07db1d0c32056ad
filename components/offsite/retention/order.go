// Package retention ranks etcd backups by the age of their data and decides which ones to delete.
//
// The CLI and the programs on the hosts compile the same files: components/offsite/build/1/retention links to them,
// because a bundle is built from its nested modules only. The package must import nothing but the standard library.
package retention

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Backup describes one backup of a cluster.
type Backup struct {
	Name  string // unique among the backups that are compared
	Taken time.Time
	// History is the etcd cluster ID in hex, or empty if it is unknown. A restore starts a new history, and revisions are
	// comparable only within one.
	History  string
	Revision int64 // zero if it is unknown
}

// InFuture reports whether the backup was taken while a clock was far ahead.
func (b Backup) InFuture(now time.Time) bool { return b.Taken.Sub(now) >= time.Hour }

// Rank returns the backups with the newest data first. current is the history that the cluster is believed to have.
//
// The revision decides within a history, because a member that is cut off from its peers takes new snapshots of old data.
// The time places backups whose revision or history is unknown.
func Rank(backups []Backup, current string, now time.Time) []Backup {
	sorted := slices.SortedFunc(slices.Values(backups), func(a, b Backup) int {
		return cmp.Or(cmp.Compare(b.Revision, a.Revision), b.Taken.Compare(a.Taken), cmp.Compare(b.Name, a.Name))
	})
	histories := map[string]history{}
	var undated, unnumbered []Backup
	for _, b := range sorted {
		switch {
		case b.Revision > 0:
			histories[b.History] = append(histories[b.History], b)
		case b.InFuture(now):
			undated = append(undated, b)
		default:
			unnumbered = append(unnumbered, b)
		}
	}
	unplaced := histories[""]
	delete(histories, "")
	return append(mergeByTime(mergeByTime(rankHistories(histories, current, now), unplaced), unnumbered), undated...)
}

// history has the backups of one etcd cluster, the highest revision first. It is never empty.
type history []Backup

func (h history) began() time.Time {
	return slices.MinFunc(h, func(a, b Backup) int { return a.Taken.Compare(b.Taken) }).Taken
}

// replaces reports whether h has higher revisions than old, and old has had no backup since h began.
func (h history) replaces(old history, now time.Time) bool {
	began := h.began()
	return h[0].Revision > old[0].Revision && !slices.ContainsFunc(old, func(b Backup) bool { return b.Taken.After(began) && !b.InFuture(now) })
}

// rankHistories orders histories by their first backup, because a member that missed a restore keeps adding to the old one.
// The current history comes first, unless another has replaced it: the cluster state may be older than the last restore.
func rankHistories(byID map[string]history, current string, now time.Time) []Backup {
	all := slices.SortedFunc(maps.Values(byID), func(a, b history) int {
		return cmp.Or(b.began().Compare(a.began()), cmp.Compare(b[0].Revision, a[0].Revision), cmp.Compare(a[0].History, b[0].History))
	})
	i := slices.IndexFunc(all, func(h history) bool { return h[0].History == current })
	if i > 0 && !slices.ContainsFunc(all[:i], func(h history) bool { return h.replaces(all[i], now) }) {
		all = slices.Concat(all[i:i+1], all[:i], all[i+1:])
	}
	return slices.Concat(all...)
}

// mergeByTime interleaves two ranked lists and keeps the order within each.
func mergeByTime(a, b []Backup) []Backup {
	var out []Backup
	for len(a) > 0 && len(b) > 0 {
		if b[0].Taken.After(a[0].Taken) {
			out, b = append(out, b[0]), b[1:]
		} else {
			out, a = append(out, a[0]), a[1:]
		}
	}
	return slices.Concat(out, a, b)
}
