package backup

import (
	"fmt"
	"slices"
	"time"
)

// Outlived returns the backups that may go: of the last hour and of the time keep all stay, of the last day one an hour, of
// the last week one a day, of the last four weeks one a week, of all before one, each the newest. The newest of all always
// stays, and so does whatever is not known to be a backup of the cluster with this uid. After four weeks without a backup
// all stay once: the clock may be wrong.
func Outlived(kept []Kept, uid string, now time.Time, keep time.Duration) []Kept {
	var out []Kept
	ours, taken := newestFirst(kept, uid), map[string]bool{}
	if len(ours) > 1 && now.Sub(ours[1].Record.Taken) >= fourWeeks {
		return nil
	}
	for _, k := range ours {
		slot := slotOf(k.Record.Taken, now, keep)
		if taken[slot] {
			out = append(out, k)
		}
		taken[slot] = true
	}
	return out
}

const fourWeeks = 28 * 24 * time.Hour

// Newest returns the newest backup that is known to be of the cluster with this uid, or of any where it is empty; false where
// there is none. One without a record may be a copy of anything, and has no time. One from the future was taken while a clock was
// wrong, so it counts only where there is no other.
func Newest(kept []Kept, uid string, now time.Time) (Kept, bool) {
	ours := newestFirst(kept, uid)
	if len(ours) == 0 {
		return Kept{}, false
	}
	i := slices.IndexFunc(ours, func(k Kept) bool { return k.Record.Taken.Sub(now) < time.Hour })
	return ours[max(i, 0)], true
}

func newestFirst(kept []Kept, uid string) []Kept {
	ours := slices.DeleteFunc(slices.Clone(kept), func(k Kept) bool { return k.Record == nil || uid != "" && k.Record.ClusterUID != uid })
	slices.SortFunc(ours, func(a, b Kept) int { return b.Record.Taken.Compare(a.Record.Taken) })
	return ours
}

// slotOf names the time of which one backup stays.
func slotOf(taken, now time.Time, keep time.Duration) string {
	const day = 24 * time.Hour
	taken = taken.UTC()
	switch age := now.Sub(taken); {
	case age < max(keep, time.Hour):
		return taken.Format(time.RFC3339Nano)
	case age < day:
		return taken.Format("2006-01-02T15")
	case age < 7*day:
		return taken.Format(time.DateOnly)
	case age < fourWeeks:
		year, week := taken.ISOWeek()
		return fmt.Sprintf("%d-W%d", year, week)
	}
	return "before"
}
