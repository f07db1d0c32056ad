package backup

import (
	"crypto/aes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	"k8s.io/apiserver/pkg/storage/value"
	aescbc "k8s.io/apiserver/pkg/storage/value/encrypt/aes"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"
)

// revisions writes a database from keys below /registry, each followed by its value.
func revisions(t *testing.T, pairs ...string) Kept {
	path := filepath.Join(t.TempDir(), "etcd.db")
	db, err := bolt.Open(path, 0o600, nil)
	must(t, err)
	must(t, db.Update(func(tx *bolt.Tx) error {
		bucket, err := tx.CreateBucket([]byte("key"))
		for i := 0; err == nil && i < len(pairs); i += 2 {
			data, _ := proto.Marshal(&mvccpb.KeyValue{Key: []byte("/registry/" + pairs[i]), Value: []byte(pairs[i+1])})
			err = bucket.Put(binary.BigEndian.AppendUint64(nil, uint64(i)), data)
		}
		return err
	}))
	must(t, db.Close())
	return Kept{Path: path}
}

func TestIndexListsCurrentObjects(t *testing.T) {
	const widget = `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":%q}}`
	s := newSite(t)
	index, err := s.Index(revisions(t, "widgets/a", fmt.Sprintf(widget, "a"), "widgets/b", fmt.Sprintf(widget, "b"), "widgets/b", "",
		"ranges/serviceips", `{"kind":"RangeAllocation"}`, "secrets/shop/login", "k8s:enc:kms:v2:vault:data"), s.keys)
	must(t, err)
	if got := fmt.Sprint(index.Objects); got != "[Secret shop/login Widget a]" || !index.Objects[0].KMS {
		t.Errorf("got %s", got)
	}
}

func TestIndexTriesTheEncryptionKeys(t *testing.T) {
	s := newSite(t)
	ours := s.keys.Encryption()[0]
	for fits, key := range map[bool][]byte{true: ours.Key.Reveal(), false: make([]byte, 32)} {
		block, err := aes.NewCipher(key)
		must(t, err)
		for provider, upstream := range map[string]value.Transformer{"aescbc": aescbc.NewCBCTransformer(block), "secretbox": secretbox.NewSecretboxTransformer([32]byte(key))} {
			data, err := upstream.TransformToStorage(t.Context(), []byte(protobufPrefix+"secret"), value.DefaultContext{})
			must(t, err)
			if _, err = s.Index(revisions(t, "secrets/a/b", "k8s:enc:"+provider+":v1:"+ours.Name+":"+string(data)), s.keys); (err == nil) != fits {
				t.Errorf("%s with the right key (%t): %v", provider, fits, err)
			}
		}
	}
}

func TestIndexRefusesBadInput(t *testing.T) {
	s, damaged := newSite(t), revisions(t)
	must(t, os.WriteFile(damaged.Path, make([]byte, 1<<15), 0o600))
	for want, k := range map[string]Kept{
		"is not a readable etcd database":     damaged,
		"contains no Kubernetes data":         revisions(t),
		"is a backup of a different cluster":  {Record: &Record{ClusterUID: "other"}},
		`"other" is not in the cluster state`: revisions(t, "secrets/a/b", "k8s:enc:secretbox:v1:other:data"),
	} {
		if _, err := s.Index(k, s.keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := s.VerifyToOpen(damaged, false); err == nil || !strings.Contains(err.Error(), "to open a raw database file, add --database") {
		t.Error(err)
	}
}
