package phases_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components/etcd"
	"clusterctl/phases/backup"
	"clusterctl/phases/state"
	"clusterctl/provision/host"
)

// TestAMonthOfHourlyBackups: what stays is close together where it is young, and the newest of all is never deleted, nor
// a file that is not known to be this cluster's.
func TestAMonthOfHourlyBackups(t *testing.T) {
	record := func(uid string, at time.Time) backup.Kept {
		return backup.Kept{Path: fmt.Sprint(uid, at.Unix()), Record: &backup.Record{ClusterUID: uid, Taken: at}}
	}
	foreign := []backup.Kept{{Path: "by hand"}, record("other", noon)}
	kept := slices.Clone(foreign)
	now := noon
	for range 24 * 40 {
		now = now.Add(time.Hour)
		kept = append(kept, record("us", now))
		for _, old := range backup.Outlived(kept, "us", now, 0) {
			kept = slices.DeleteFunc(kept, func(k backup.Kept) bool { return k.Path == old.Path })
		}
		if !slices.ContainsFunc(kept, func(k backup.Kept) bool { return k.Record != nil && k.Record.Taken.Equal(now) }) {
			t.Fatal("the newest is gone")
		}
	}
	ages := map[string]int{}
	for _, k := range kept[len(foreign):] {
		switch age := now.Sub(k.Record.Taken); {
		case age < 24*time.Hour:
			ages["a day"]++
		case age < 7*24*time.Hour:
			ages["a week"]++
		case age < 28*24*time.Hour:
			ages["a month"]++
		case age >= 28*24*time.Hour:
			ages["older"]++
		}
	}
	if gone := backup.Outlived(kept, "us", now.Add(time.Minute), 30*24*time.Hour); len(gone) > 0 {
		t.Errorf("all of 30 days shall stay, and %d go", len(gone))
	}
	if ages["a day"] != 24 || ages["a week"] < 6 || ages["a week"] > 7 || ages["a month"] < 3 || ages["a month"] > 4 || ages["older"] != 1 || len(kept[:2]) != 2 || kept[0].Path != "by hand" {
		t.Errorf("of 40 days there are %v", ages)
	}
	last := []backup.Kept{record("us", noon)}
	if gone := backup.Outlived(last, "us", noon.AddDate(1, 0, 0), 0); len(gone) > 0 {
		t.Error("the only backup goes after a year")
	}
	if gone := backup.Outlived(append(kept, record("us", noon.AddDate(1, 0, 0))), "us", noon.AddDate(1, 0, 0), 0); len(gone) > 0 {
		t.Errorf("a clock that is a year ahead costs %d backups", len(gone))
	}
}

// TestABackupOfAControlPlanesOwnIsFetched by its name or as the newest, and says which keys it may need.
func TestABackupOfAControlPlanesOwnIsFetched(t *testing.T) {
	s := newStage(t)
	h := s.fakes["cp-1"]
	const newest = "etcd-20261201T110000Z.db"
	there := filepath.Join(t.TempDir(), "backups")
	h.Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		args := slices.Clone(c.Args)
		args[slices.Index(args, "/var/lib/etcd/backups")] = there
		out, err := exec.CommandContext(ctx, args[0], args[1:]...).Output()
		return host.Result{Stdout: out}, err
	}, "sh")
	h.Handle(func(_ context.Context, c host.Cmd) (host.Result, error) {
		_, err := fmt.Fprint(c.Stdout, c.Args[1])
		return host.Result{}, err
	}, "cat")
	dir := state.Open(filepath.Join(t.TempDir(), "dev.yaml"), "dev")
	if _, err := backup.Fetch(t.Context(), s.env.Clients, dir, h, "latest"); !errors.Is(err, backup.ErrNoBackup) {
		t.Errorf("before the first one: %v", err)
	}
	if err := os.Mkdir(there, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"etcd-20261201T100000Z.db", newest, newest + ".new", "mine.db"} {
		if err := os.WriteFile(filepath.Join(there, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"latest", newest} {
		path, err := backup.Fetch(t.Context(), s.env.Clients, dir, h, name)
		if err != nil {
			t.Fatal(err)
		}
		kept, err := backup.Read(path)
		text, _ := os.ReadFile(path)
		if err != nil || string(text) != "/var/lib/etcd/backups/"+newest || !kept.Record.Taken.Equal(noon.Add(-time.Hour)) || len(kept.Record.Encryption) != 1 {
			t.Errorf("%s: %q, %+v, %v", name, text, kept.Record, err)
		}
	}
	if _, err := backup.Fetch(t.Context(), s.env.Clients, dir, h, "../../etc/shadow"); err == nil {
		t.Error("any file is fetched")
	}
}

// TestControlPlanesThinOutAsWeDo: their script and Outlived are one policy in two languages. What has another name stays.
func TestControlPlanesThinOutAsWeDo(t *testing.T) {
	script, err := os.ReadFile("../components/etcd/backup.sh")
	if err != nil {
		t.Fatal(err)
	}
	bin, data := t.TempDir(), t.TempDir()
	dir := filepath.Join(data, "backups")
	if err := errors.Join(os.MkdirAll(filepath.Join(data, "member/snap"), 0o700), os.WriteFile(filepath.Join(data, "member/snap/db"), nil, 0o600), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"etcdctl": "#!/bin/sh\n: >\"$3\"\n", "etcdutl": "#!/bin/sh\n"} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	now := time.Now().UTC().Truncate(time.Second)
	kept := []backup.Kept{{Path: "by-hand.db"}}
	for age := 30 * time.Minute; age < 40*24*time.Hour; age += 30*time.Minute + age/20 {
		kept = append(kept, backup.Kept{Path: now.Add(-age).Format("etcd-20060102T150405Z.db"), Record: &backup.Record{Taken: now.Add(-age)}})
	}
	for _, k := range kept {
		if err := os.WriteFile(filepath.Join(dir, k.Path), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	text := strings.NewReplacer("ETCDCTL", "etcdctl", "PATH=/usr/local/sbin", "PATH="+bin+":/usr/local/sbin").Replace(string(script))
	if out, err := exec.Command("sh", "-c", text, "backup", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	left, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	newest := backup.Kept{Record: &backup.Record{Taken: now}} // that the script itself has made
	gone := backup.Outlived(append(kept, newest), "", now, 0)
	for _, k := range kept {
		if !slices.ContainsFunc(gone, func(g backup.Kept) bool { return g.Path == k.Path }) {
			want = append(want, k.Path)
		}
	}
	for _, path := range want {
		if !slices.ContainsFunc(left, func(f os.DirEntry) bool { return f.Name() == path }) {
			t.Errorf("%s is gone", path)
		}
	}
	if len(left) != len(want)+1 || len(gone) < 10 {
		t.Errorf("%d of %d files are there, want %d and the new one", len(left), len(kept), len(want))
	}
	shortOfSpace(t, text, dir)
}

// shortOfSpace: the oldest go until etcd and pods have room, and none where that would not help. The database and each
// backup have 10 MiB of 1000.
func shortOfSpace(t *testing.T, text, dir string) {
	t.Helper()
	text = strings.Replace(text, "set -eu\n", "set -eu\ndf() { printf 'x\\nx 1024000 x 5120 x x\\n'; }\nstat() { echo 10485760; }\n", 1)
	list := func() (names []string) {
		files, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			names = append(names, f.Name())
		}
		return names
	}
	before := list()
	aged := time.Now().UTC().Add(-time.Minute).Format("etcd-20060102T150405Z.db") // the next one may be of the same second
	if err := os.Rename(filepath.Join(dir, before[len(before)-1]), filepath.Join(dir, aged)); err != nil {
		t.Fatal(err)
	}
	before[len(before)-1] = aged
	if out, err := exec.Command("sh", "-c", text, "backup", dir).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	after := list() // 5 + 20 * 10 MiB are a fifth, and more than five databases
	if len(after) != len(before)-20+1 || !slices.Contains(after, before[len(before)-1]) || slices.Contains(after, before[1]) {
		t.Errorf("there were %v, and are %v", before, after)
	}
	for _, name := range after[1 : len(after)-2] {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command("sh", "-c", text, "backup", dir).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "too little space for a backup") || len(list()) != 3 {
		t.Errorf("a full disk: %v, %s, %d files", err, out, len(list()))
	}
}

// TestTheProofOfANewHostsBackupWaits: it has none yet, which is no fault where a timer asks. Who asks himself is told.
func TestTheProofOfANewHostsBackupWaits(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), "missing")} {
		if out, err := exec.Command("sh", "-c", etcd.Drill, "drill", dir, filepath.Join(t.TempDir(), "drill.prom")).CombinedOutput(); err != nil {
			t.Errorf("the timer: %v: %s", err, out)
		}
		if out, err := exec.Command("sh", "-c", etcd.Drill, "drill", dir).CombinedOutput(); err == nil || !strings.Contains(string(out), "there is no backup") {
			t.Errorf("by hand: %v: %s", err, out)
		}
	}
}
