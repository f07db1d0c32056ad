package backup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime/debug"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/phases/clients/etcdapi"
)

// contents summarizes an etcd database.
type contents struct {
	revision int64  // the highest one stored
	storage  string // version of etcd's data format, such as 3.6.0; empty: unknown

	upgrade   string            // the value of etcdapi.VersionKey
	heartbeat []byte            // the Lease that a control-plane component wrote last
	nodes     map[string][]byte // by key
	checksums map[string]uint32 // of each stored revision
}

// viewDatabase reads a snapshot or a member's database, which may be damaged.
func viewDatabase(path string, read func(*bolt.Tx) error) (err error) {
	// bbolt panics on a damaged page, and its memory map faults on a truncated file.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("damaged page: %v", cause)
		}
	}()
	db, err := bolt.Open(path, 0o400, &bolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return db.View(read)
}

// scan reads every revision in the "key" bucket of a snapshot or a member's database.
func scan(path string) (out contents, err error) {
	out.nodes = map[string][]byte{}
	out.checksums = map[string]uint32{}
	err = viewDatabase(path, func(tx *bolt.Tx) error {
		if meta := tx.Bucket([]byte("meta")); meta != nil {
			out.storage = string(meta.Get([]byte("storageVersion")))
		}
		revisions := tx.Bucket([]byte("key"))
		if revisions == nil {
			return nil
		}
		if last, _ := revisions.Cursor().Last(); len(last) >= 8 { // keys start with the revision
			out.revision = int64(binary.BigEndian.Uint64(last))
		}
		return revisions.ForEach(func(key, value []byte) error {
			out.checksums[string(key)] = crc32.ChecksumIEEE(value)
			return out.add(value)
		})
	})
	return out, err
}

// add records one revision.
func (c *contents) add(revision []byte) error {
	var kv mvccpb.KeyValue
	if err := proto.Unmarshal(revision, &kv); err != nil {
		return err
	}
	if string(kv.Key) == etcdapi.VersionKey {
		c.upgrade = string(kv.Value)
	}
	switch {
	case bytes.HasPrefix(kv.Key, []byte("/registry/minions/")):
		c.nodes[string(kv.Key)] = kv.Value // empty after a deletion
	case bytes.HasPrefix(kv.Key, []byte("/registry/leases/kube-system/")) && len(kv.Value) > 0:
		c.heartbeat = kv.Value
	}
	return nil
}

// lastWrite returns when the control plane last wrote to the data, or zero if that is unknown. Its components renew their
// Leases every few seconds.
func (c contents) lastWrite() time.Time {
	var lease coordinationv1.Lease
	if _, _, err := scheme.Codecs.UniversalDeserializer().Decode(c.heartbeat, nil, &lease); err != nil || lease.Spec.RenewTime == nil {
		return time.Time{}
	}
	return lease.Spec.RenewTime.UTC()
}
