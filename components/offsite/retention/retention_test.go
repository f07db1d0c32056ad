package retention

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const day = 24 * time.Hour

var (
	now      = time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)
	standard = Policy{All: time.Hour, Hourly: day, Daily: 7 * day, Weekly: 28 * day}
)

func backup(name string, age time.Duration, history string, revision int64) Backup {
	return Backup{Name: name, Taken: now.Add(-age), History: history, Revision: revision}
}

func names(backups []Backup) string {
	var out []string
	for _, b := range backups {
		out = append(out, b.Name)
	}
	return strings.Join(out, " ")
}

func TestRankPutsTheNewestDataFirst(t *testing.T) {
	const h, restored = time.Hour, 1_800_000_000_000_000
	for name, c := range map[string]struct {
		current string
		want    []Backup
	}{
		"isolated member":                  {"a", []Backup{backup("good", 2*h, "a", 852), backup("stale", h, "a", 846)}},
		"isolated member, no history":      {"a", []Backup{backup("good", 2*h, "", 852), backup("stale", h, "", 846)}},
		"clock ahead":                      {"a", []Backup{backup("good", 0, "a", 9), backup("ahead", -9*h, "a", 8)}},
		"clock ahead, no revisions":        {"a", []Backup{backup("good", h, "", 0), backup("ahead", -9*h, "", 0)}},
		"restore":                          {"b", []Backup{backup("new", h, "b", restored), backup("old", 2*h, "a", 852)}},
		"restore to a lower revision":      {"b", []Backup{backup("new", h, "b", 5), backup("old", 2*h, "a", 852)}},
		"the same without a state":         {"", []Backup{backup("new", h, "b", 5), backup("old", 2*h, "a", 852)}},
		"state from before the restore":    {"a", []Backup{backup("new", h, "b", restored), backup("old", 2*h, "a", 852)}},
		"member that missed the restore":   {"b", []Backup{backup("new", 2*h, "b", restored), backup("missed", h, "a", 900)}},
		"the same, and the state is lost":  {"", []Backup{backup("new", 2*h, "b", restored), backup("missed", h, "a", 900), backup("old", 3*h, "a", 852)}},
		"rehearsal in the same bucket":     {"a", []Backup{backup("new", h, "a", 900), backup("old", 3*h, "a", 852), backup("rehearsal", 2*h, "b", restored)}},
		"no backup since the last restore": {"c", []Backup{backup("new", h, "b", restored), backup("old", 2*h, "a", 852)}},
		"records without a revision": {"a", []Backup{
			backup("1", h, "", 0), backup("2", 3*h, "a", 852), backup("3", 2*h, "a", 846), backup("4", 4*h, "", 0), backup("5", 5*h, "", 7),
		}},
	} {
		reversed := slices.Clone(c.want)
		slices.Reverse(reversed)
		for _, given := range [][]Backup{c.want, reversed} {
			if got := Rank(given, c.current, now); !slices.Equal(got, c.want) {
				t.Errorf("%s: got %s, want %s", name, names(got), names(c.want))
			}
		}
	}
}

// simulate adds backups every hour and prunes each time. It returns what is left.
func simulate(p Policy, hours int, take func(hour int, at time.Time) []Backup) []Backup {
	var kept []Backup
	for hour := range hours {
		at := now.Add(time.Duration(hour+1-hours) * time.Hour)
		kept = append(kept, take(hour, at)...)
		expired := p.Expired(kept, "a", at)
		kept = slices.DeleteFunc(kept, func(b Backup) bool { return slices.Contains(expired, b) })
	}
	return kept
}

func hourly(hour int, at time.Time) []Backup {
	return []Backup{{Name: fmt.Sprint(hour), Taken: at, History: "a", Revision: int64(hour + 1)}}
}

func TestPolicyThinsOutHourlyBackups(t *testing.T) {
	ninetyDays := standard
	ninetyDays.Daily = 90 * day
	for _, c := range []struct {
		policy Policy
		want   [5]int // up to a day, a week, four weeks, 90 days, and older
	}{{standard, [5]int{24, 7, 4, 1, 0}}, {ninetyDays, [5]int{24, 7, 21, 62, 1}}, {Policy{}, [5]int{1}}} {
		var got [5]int
		for _, b := range simulate(c.policy, 100*24, hourly) {
			got[slices.IndexFunc([]time.Duration{day, 7 * day, 28 * day, 90 * day, 101 * day}, func(limit time.Duration) bool { return now.Sub(b.Taken) < limit })]++
		}
		if got != c.want {
			t.Errorf("%v: kept %v, want %v", c.policy, got, c.want)
		}
	}
}

func TestStaleBackupsNeverDisplaceGoodOnes(t *testing.T) {
	kept := simulate(standard, 40*24, func(hour int, at time.Time) []Backup {
		return []Backup{
			{Name: fmt.Sprint("good", hour), Taken: at.Add(-40 * time.Minute), History: "a", Revision: int64(1000 + hour)},
			{Name: fmt.Sprint("stale", hour), Taken: at.Add(-10 * time.Minute), History: "a", Revision: 846},
		}
	})
	if got := names(kept); strings.Count(got, "stale") != 1 || strings.Count(got, "good") < 34 {
		t.Errorf("kept %s", got)
	}
}

func TestHighestRevisionOfTheCurrentHistoryNeverExpires(t *testing.T) {
	for _, others := range []Backup{{History: "a", Revision: 846}, {History: "b", Revision: 9000}, {}} {
		for _, p := range []Policy{standard, {}} {
			kept := simulate(p, 60*24, func(hour int, at time.Time) []Backup {
				if hour == 0 {
					return []Backup{{Name: "highest", Taken: at, History: "a", Revision: 852}}
				}
				return []Backup{{Name: fmt.Sprint(hour), Taken: at, History: others.History, Revision: others.Revision}}
			})
			if kept[0].Name != "highest" || len(kept) > 40 {
				t.Errorf("%v, followed by %+v: kept %s", p, others, names(kept))
			}
		}
	}
}

func TestLastBackupBeforeARestoreOutlivesItsHour(t *testing.T) {
	all := []Backup{backup("before", 170*time.Minute, "a", 852), backup("after", 130*time.Minute, "b", 9000), backup("last", 0, "b", 9001)}
	if got := standard.Expired(all, "b", now); len(got) > 0 {
		t.Errorf("expired %s", names(got))
	}
}

func TestNothingExpiresAfterAClockJump(t *testing.T) {
	all := append(simulate(standard, 48, hourly), backup("jumped", -365*day, "a", 100))
	if got := standard.Expired(all, "a", now.Add(365*day)); len(got) > 0 {
		t.Errorf("expired %s", names(got))
	}
}

func TestUploadNamesCarryTheRanking(t *testing.T) {
	for want, b := range map[string]Backup{
		"etcd-20270110T120000Z-db-r2_6b90_r852-0123abcd.db": {Taken: now, History: "6b90", Revision: 852},
		"etcd-20270110T120000Z-db-r2-0123abcd.db":           {Taken: now},
	} {
		b.Name = UploadName(b, "db-r2", "0123abcd-0000")
		if got, tag := ParseUpload(b.Name); b.Name != want || got != b || tag != "0123abcd" {
			t.Errorf("%s is read as %+v with tag %q; want the name %s", b.Name, got, tag, want)
		}
	}
	for _, name := range []string{"etcd-20270110T120000Z.db", "etcd-20270110T120000Z-cp-1.db", "etcd-today-cp-1-0123abcd.db"} {
		if _, tag := ParseUpload(name); tag != "" {
			t.Errorf("%s has the tag %s", name, tag)
		}
	}
}

func TestHostsCompileTheseFiles(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		if target, err := os.Readlink("../build/1/retention/" + name); err != nil || target != "../../../retention/"+name {
			t.Errorf("the hosts' %s links to %q, error %v", name, target, err)
		}
	}
}
