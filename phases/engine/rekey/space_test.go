package rekey

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// The test's sizes are those of a cluster divided by this factor. A large value still spans many pages.
const (
	shrink   = 16
	mebibyte = 1 << 20 / shrink
)

var revisionsBucket = []byte("key")

// boltStore keeps revisions in a real bbolt file, as etcd does.
type boltStore struct {
	t           *testing.T
	db          *bolt.DB
	quota       int64
	latest      map[string]int64 // the revision of each key
	superseded  map[int64]int64  // the revision that each one has replaced
	oldest, now int64
	compactions int
}

func newBoltStore(t *testing.T, quota int64) *boltStore {
	options := &bolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, FreelistType: bolt.FreelistMapType, InitialMmapSize: 1 << 30}
	db, err := bolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return &boltStore{t: t, db: db, quota: quota, latest: map[string]int64{}, superseded: map[int64]int64{}, oldest: 1}
}

func revisionKey(revision int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(revision)) }

// commit fails the test if a change takes the file to the quota.
func (s *boltStore) commit(change func(*bolt.Bucket) error) {
	err := s.db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(revisionsBucket)
		if err != nil {
			return err
		}
		b.FillPercent = 0.9
		return change(b)
	})
	if err != nil {
		s.t.Fatal(err)
	}
	if size := s.size(); size >= s.quota {
		s.t.Fatalf("the file has %d%% of the quota", 100*size/s.quota)
	}
}

func (s *boltStore) size() (size int64) {
	_ = s.db.View(func(tx *bolt.Tx) error { // The function returns no error.
		size = tx.Size()
		return nil
	})
	return size
}

func (s *boltStore) put(key string, size int) {
	s.now++
	s.superseded[s.now], s.latest[key] = s.latest[key], s.now
	s.commit(func(b *bolt.Bucket) error { return b.Put(revisionKey(s.now), make([]byte, size)) })
}

func (s *boltStore) usage(context.Context) (etcdUsage, error) {
	size := s.size()
	return etcdUsage{room: s.quota - s.quota/50 - size, inUse: size - int64(s.db.Stats().FreePageN*s.db.Info().PageSize)}, nil
}

func (s *boltStore) history(context.Context) (oldest, current int64, err error) {
	return s.oldest, s.now, nil
}

func (s *boltStore) compact(_ context.Context, revision int64) error {
	s.compactions++
	s.commit(func(b *bolt.Bucket) error {
		for ; s.oldest < revision; s.oldest++ {
			if err := b.Delete(revisionKey(s.superseded[s.oldest+1])); err != nil {
				return err
			}
		}
		return nil
	})
	return nil
}

func TestRewritingSecretsStaysWithinTheQuota(t *testing.T) {
	const refusal = "reclaim space: clusterctl etcd defrag SPEC; or raise spec.etcd.quota; then run the same command again"
	for name, tt := range map[string]struct {
		quota, secrets, size int
		reader               bool // a read, such as a snapshot, keeps all freed pages in use
		compacts, stops      bool
	}{
		"much room":           {quota: 8192 * mebibyte, secrets: 50, size: mebibyte},
		"large Secrets":       {quota: 256 * mebibyte, secrets: 225, size: 750_000 / shrink, compacts: true},
		"largest Secrets":     {quota: 256 * mebibyte, secrets: 150, size: mebibyte, compacts: true},
		"long read":           {quota: 256 * mebibyte, secrets: 225, size: 750_000 / shrink, reader: true, compacts: true, stops: true},
		"long read with room": {quota: 512 * mebibyte, secrets: 150, size: mebibyte, reader: true, compacts: true, stops: true},
		"no room":             {quota: 256 * mebibyte, secrets: 205, size: mebibyte, compacts: true, stops: true},
	} {
		t.Run(name, func(t *testing.T) {
			store, random := newBoltStore(t, int64(tt.quota)), rand.New(rand.NewPCG(1, 2))
			write := func(i int) { // The revisions of a Lease end up between the Secrets.
				store.put(fmt.Sprint("secret-", i), tt.size)
				for range random.IntN(3) {
					store.put("lease", 30)
				}
			}
			for i := range tt.secrets {
				write(i)
			}
			if tt.reader {
				read, err := store.db.Begin(false)
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = read.Rollback() }()
			}
			space := &etcdSpace{db: store, largestValue: defaultLargestValue / shrink}
			var err error
			for done := 0; done < tt.secrets && err == nil; {
				var n int
				for n, err = space.admit(t.Context(), tt.secrets-done); n > 0; n, done = n-1, done+1 {
					write(done)
				}
			}
			if store.compactions > 0 != tt.compacts || (err != nil) != tt.stops || err != nil && !strings.Contains(err.Error(), refusal) {
				t.Fatalf("%d compactions, error %v", store.compactions, err)
			}
			if !tt.stops {
				_ = store.compact(t.Context(), store.now) // An API server does so a few minutes later.
			}
			t.Logf("%d compactions; the file has %d%% of the quota", store.compactions, 100*store.size()/store.quota)
		})
	}
}
