package main

import (
	"slices"
	"testing"
	"time"
)

func TestRetentionDeletesOnlyThisClustersUploads(t *testing.T) {
	objects := []string{
		"p/etcd-20270110T115000Z-a-ours.db.json", "p/etcd-20270110T114000Z-b-ours.db.json",
		"p/etcd-20270110T085900Z-a-ours.db.age", // incomplete
		"p/etcd-20270110T085000Z-a-ours.db.json", "p/etcd-20270110T081000Z-b-ours.db.json",
		"p/etcd-20270110T080500Z-a-other.db.json", "p/etcd-20270110T080000Z.db.json", "p/etcd-ours.db.json",
		"p/etcd-20260301T000000Z-a-ours.db.json", "p/etcd-20260101T000000Z-a-ours.db.json",
	}
	now := time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)
	want := []string{"p/etcd-20270110T081000Z-b-ours", "p/etcd-20260101T000000Z-a-ours"}
	if got := expired(objects, "-ours", now); !slices.Equal(got, want) {
		t.Errorf("expired = %v, want %v", got, want)
	}
	if got := expired(objects, "-ours", now.AddDate(1, 0, 0)); got != nil {
		t.Errorf("after a clock jump, expired = %v", got)
	}
}
