package backup

import (
	"slices"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/pki"
)

func TestRetentionKeepsTheLastSnapshotBeforeAnIrreversibleChange(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		before func(*Record)
		kept   bool
	}{
		"minor upgrade": {func(r *Record) { r.Kubernetes = "v1.36.8" }, true},
		"etcd upgrade":  {func(r *Record) { r.Storage = "3.6.0" }, true},
		"CA rotation":   {func(r *Record) { r.Keys[0].SHA256 = "old" }, true},
		"key rotation":  {func(r *Record) { r.Encryption = []string{"old"} }, true},
		"restore":       {func(r *Record) { r.ClusterID = "0ld" }, true},
		"adoption":      {func(r *Record) { r.BeforeAdoption = true }, true},
		"patch upgrade": {func(r *Record) { r.Kubernetes = "v1.37.2" }, false},
	} {
		s := newSite(t)
		var names []string
		for i, age := range []time.Duration{92 * day, 91 * day, 90 * day, day, 0} {
			r := s.record(age, "a", int64(i+1))
			r.Kubernetes, r.Storage, r.Keys = "v1.37.4", "3.7.0", []pki.Fingerprint{{Name: "ca", SHA256: "new"}}
			if i < 2 {
				c.before(&r)
			}
			names = append(names, "s3://backups/"+s.put(t, copiedName, r))
		}
		must(t, s.Prune(0))
		all, err := s.All()
		must(t, err)
		has := func(i int) bool { return slices.ContainsFunc(all, func(k Kept) bool { return k.Path == names[i] }) }
		if has(0) || has(1) != c.kept {
			t.Errorf("%s: kept the first snapshot: %t, and the last one before the change: %t", name, has(0), has(1))
		}
	}
}

func TestBackupFromAStalledUpgradeHasTheTargetVersion(t *testing.T) {
	for target, want := range map[string]string{"v1.36.8": "v1.36.8", "v1.35.12": "v1.35.1", "v1.34.1": "v1.35.1"} {
		path := database(t, "3.6.0", map[string]runtime.Object{"/registry/minions/a": &corev1.Node{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{KubeletVersion: "v1.35.1"}},
		}})
		marker, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(etcdapi.VersionKey), Value: []byte(target)})
		must(t, err)
		db, err := bolt.Open(path, 0o600, nil)
		must(t, err)
		must(t, db.Update(func(tx *bolt.Tx) error {
			return tx.Bucket([]byte("key")).Put([]byte("\x00\x00\x00\x00\x00\x00\x00\x09"), marker)
		}))
		must(t, db.Close())
		if got := Version(Kept{Path: path}); got == nil || got.Original() != want {
			t.Errorf("after the start of an upgrade to %s: got %v, want %s", target, got, want)
		}
	}
}
