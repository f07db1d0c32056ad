package retention

import (
	"fmt"
	"slices"
	"time"
)

// Policy has the ages up to which all backups are kept, and one per hour, per day and per week. The first period that
// covers a backup's age applies. One backup that is older than all periods is kept too.
type Policy struct {
	All, Hourly, Daily, Weekly time.Duration
}

// suspiciousGap is a time without backups that suggests a clock jump.
const suspiciousGap = 28 * 24 * time.Hour

// Expired returns the backups of one cluster that the policy does not keep. Each hour, day or week keeps its best-ranked
// backup of each history. The result never includes the highest revision of the current history, the best-ranked backup
// or the one that was taken last. It is empty after a suspicious gap.
func (p Policy) Expired(backups []Backup, current string, now time.Time) []Backup {
	byTime := slices.SortedFunc(slices.Values(backups), func(a, b Backup) int { return b.Taken.Compare(a.Taken) })
	if len(byTime) < 2 || now.Sub(byTime[1].Taken) >= suspiciousGap {
		return nil
	}
	ranked := Rank(backups, current, now)
	protected := []Backup{ranked[0], Rank(backups, "", now)[0], byTime[0]} // the caller may be wrong about the history
	if i := slices.IndexFunc(ranked, func(b Backup) bool { return b.History == current && b.Revision > 0 }); i >= 0 {
		protected = append(protected, ranked[i])
	}
	var out []Backup
	filled := map[string]bool{}
	for _, b := range ranked {
		slot := p.slot(b, now)
		if filled[slot] && !slices.Contains(protected, b) {
			out = append(out, b)
		}
		filled[slot] = true
	}
	return out
}

// slot names the group of backups of which only one is kept.
func (p Policy) slot(b Backup, now time.Time) string {
	taken := b.Taken.UTC()
	switch age := now.Sub(taken); {
	case age < p.All:
		return "backup " + b.Name
	case age < p.Hourly:
		return b.History + taken.Format(" 2006-01-02T15")
	case age < p.Daily:
		return b.History + taken.Format(" 2006-01-02")
	case age < p.Weekly:
		year, week := taken.ISOWeek()
		return fmt.Sprintf("%s %d-W%d", b.History, year, week)
	}
	return "older"
}
