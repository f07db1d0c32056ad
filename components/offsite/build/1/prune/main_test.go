package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"clusterctl/components/offsite/build/1/retention"
)

func TestPruneDeletesOnlyExpiredSnapshots(t *testing.T) {
	dir := t.TempDir()
	kept := []string{"by-hand.db", "etcd-20261101T090000Z.db", "etcd-20270110T081000Z.db", "etcd-20270110T120000Z.db", "etcd-20270110T120000Z.db.new"}
	revisions := map[string]string{"etcd-20270110T081000Z.db": "a 852", "etcd-20270110T085000Z.db": "a 846", "etcd-20270110T120000Z.db": "a 900"}
	files := map[string]string{"etcd-20261101T080000Z.db": ""}
	for _, name := range kept {
		files[name] = ""
	}
	for name, text := range revisions {
		files[name], files[name+retention.RevisionSuffix] = "", text
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := prune(dir, retention.Policy{Hourly: 24 * time.Hour, Daily: 90 * 24 * time.Hour}, time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)); err != nil {
		t.Fatal(err)
	}
	for name := range files {
		_, err := os.Stat(filepath.Join(dir, name))
		if want := slices.Contains(kept, name) || filepath.Ext(name) == retention.RevisionSuffix; (err == nil) != want {
			t.Errorf("%s: kept %v, want %v", name, err == nil, want)
		}
	}
}
