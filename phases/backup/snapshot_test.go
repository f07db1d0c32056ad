package backup

import (
	"encoding/binary"
	"path/filepath"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"
)

// database writes an etcd database with objects as an API server stores them, and returns its path.
func database(t *testing.T, storage string, objects map[string]runtime.Object) string {
	path := filepath.Join(t.TempDir(), "etcd.db")
	db, err := bolt.Open(path, 0o600, nil)
	must(t, err)
	must(t, db.Update(func(tx *bolt.Tx) error {
		meta, err := tx.CreateBucket([]byte("meta"))
		must(t, err)
		revisions, err := tx.CreateBucket([]byte("key"))
		must(t, err)
		for key, o := range objects {
			value, err := runtime.Encode(scheme.Codecs.EncoderForVersion(protobuf.NewSerializer(scheme.Scheme, scheme.Scheme), o.GetObjectKind().GroupVersionKind().GroupVersion()), o)
			must(t, err)
			data, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(key), Value: value})
			must(t, err)
			revision, err := revisions.NextSequence()
			must(t, err)
			must(t, revisions.Put(binary.BigEndian.AppendUint64(nil, revision), data))
		}
		return meta.Put([]byte("storageVersion"), []byte(storage))
	}))
	must(t, db.Close())
	return path
}

func TestRestorePromptShowsTheAgeOfTheData(t *testing.T) {
	s := newSite(t)
	r := s.record(10*time.Minute, "", 0)
	for age, want := range map[time.Duration]string{
		10*time.Minute + 2*time.Second: "was taken at " + r.Taken.Format(time.DateTime),
		5 * time.Hour:                  "has the data of " + s.now.Add(-5*time.Hour).Format(time.DateTime) + " UTC, 5h0m",
	} {
		path := database(t, "3.7.0", map[string]runtime.Object{"/registry/leases/kube-system/kube-scheduler": &coordinationv1.Lease{
			TypeMeta: metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"},
			Spec:     coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: s.now.Add(-age)}},
		}})
		change, err := s.Keys(Kept{Path: path, Record: &r})
		if err != nil || !strings.Contains(strings.Join(change.Notes, "\n"), want) {
			t.Errorf("notes %q, error %v; want %q", change.Notes, err, want)
		}
	}
}
