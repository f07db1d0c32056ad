package world

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/storage/value"
	aescbc "k8s.io/apiserver/pkg/storage/value/encrypt/aes"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"

	"clusterctl/components/offsite/retention"
)

// object is an API object. A stored one is never changed.
type object interface {
	runtime.Object
	metav1.Object
}

type objectName struct{ resource, namespace, name string }

type entry struct {
	object
	key        encryptionKey // of a Secret
	ciphertext []byte
}

// database is what etcd replicates.
type database struct {
	id, leader, index uint64
	peers             []peer
	removed           []uint64
	revision          int64
	storageVersion    string
	changed           map[string]bool                 // namespaces that the controllers have yet to see
	values            map[string]string               // keys outside Kubernetes
	objects           map[objectName]map[string]entry // by resource and namespace, then by name
}

func newDatabase() *database {
	return &database{revision: 1, values: map[string]string{}, objects: map[objectName]map[string]entry{}}
}

func (db *database) clone() *database {
	out := *db
	out.peers, out.removed, out.values, out.objects = slices.Clone(db.peers), slices.Clone(db.removed), maps.Clone(db.values), maps.Clone(db.objects)
	out.changed = maps.Clone(db.changed)
	for in, objects := range out.objects {
		out.objects[in] = maps.Clone(objects)
	}
	return &out
}

// scratch returns a copy for a dry run, which may change only one resource in one namespace.
func (db *database) scratch(resource, namespace string) *database {
	out := *db
	out.objects = maps.Clone(db.objects)
	out.objects[objectName{resource, namespace, ""}] = maps.Clone(db.in(resource, namespace))
	return &out
}

func (db *database) commit(namespace string) {
	if db.changed == nil {
		db.changed = map[string]bool{}
	}
	if namespace != "" {
		db.changed[namespace] = true
	}
	db.revision++
	db.index++
}

func (db *database) in(resource, namespace string) map[string]entry {
	return db.objects[objectName{resource, namespace, ""}]
}

func (db *database) store(resource string, o object, key encryptionKey) {
	if db.commit(o.GetNamespace()); o.GetUID() == "" {
		o.SetUID(types.UID(fmt.Sprint("uid-", db.revision)))
		o.SetCreationTimestamp(metav1.Now())
	}
	if o.SetResourceVersion(fmt.Sprint(db.revision)); db.in(resource, o.GetNamespace()) == nil {
		db.objects[objectName{resource, o.GetNamespace(), ""}] = map[string]entry{}
	}
	stored := entry{object: o, key: key}
	if key.Name != "" {
		stored.ciphertext = key.encrypt([]byte("k8s\x00"))
	}
	db.in(resource, o.GetNamespace())[o.GetName()] = stored
}

func (db *database) put(resource string, o object) { db.store(resource, o, encryptionKey{}) }

func (db *database) remove(resource string, o object) {
	db.commit(o.GetNamespace())
	delete(db.in(resource, o.GetNamespace()), o.GetName())
}

func get[T object](db *database, resource, namespace, name string) T {
	o, _ := db.in(resource, namespace)[name].object.(T)
	return o
}

// list returns the selected objects in order. An empty namespace means all, and so does a nil function.
func list[T object](db *database, resource, namespace string, selects func(T) bool) (out []T) {
	add := func(objects map[string]entry) {
		for _, e := range objects {
			if o := e.object.(T); selects == nil || selects(o) {
				out = append(out, o)
			}
		}
	}
	if add(db.in(resource, namespace)); namespace == "" {
		for in, objects := range db.objects {
			if in.resource == resource && in.namespace != "" {
				add(objects)
			}
		}
	}
	slices.SortFunc(out, func(a, b T) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
	return out
}

// keys returns etcd's keys with the revisions at which they were written. Only the values that clusterctl reads are filled in.
func (db *database) keys() (out []*mvccpb.KeyValue) {
	for in, objects := range db.objects {
		for name, e := range objects {
			kv := &mvccpb.KeyValue{Key: []byte(path.Join("/registry", cmp.Or(map[string]string{"nodes": "minions"}[in.resource], in.resource), in.namespace, name)), Value: []byte("k8s\x00")}
			if kv.ModRevision = must(strconv.ParseInt(e.GetResourceVersion(), 10, 64)); in.resource == "nodes" || in.resource == "leases" {
				kv.Value = encode(e.object, runtime.ContentTypeProtobuf)
			} else if e.key.Name != "" {
				kv.Value = e.ciphertext
			}
			out = append(out, kv)
		}
	}
	for key, value := range db.values {
		out = append(out, &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), ModRevision: db.revision})
	}
	slices.SortFunc(out, func(a, b *mvccpb.KeyValue) int { return cmp.Compare(a.ModRevision, b.ModRevision) })
	return out
}

// encrypt returns a value as an API server stores it.
func (k encryptionKey) encrypt(plain []byte) []byte {
	secret := must(base64.StdEncoding.DecodeString(k.Secret))
	upstream := secretbox.NewSecretboxTransformer([32]byte(secret))
	if k.provider == "aescbc" {
		upstream = aescbc.NewCBCTransformer(must(aes.NewCipher(secret)))
	}
	return append([]byte("k8s:enc:"+k.provider+":v1:"+k.Name+":"), must(upstream.TransformToStorage(context.Background(), plain, value.DefaultContext{}))...)
}

// dump returns a bbolt file, and remembers what a restore of that file yields.
func (w *World) dump(db *database) string {
	name := path.Join(w.scratch, "dump.db")
	out := must(bolt.Open(name, 0o600, &bolt.Options{NoSync: true, NoGrowSync: true}))
	check(out.Update(func(tx *bolt.Tx) error {
		bucket := must(tx.CreateBucket([]byte("key")))
		for _, kv := range append(db.keys(), &mvccpb.KeyValue{Key: []byte("compact_rev_key"), ModRevision: db.revision}) {
			check(bucket.Put(append(binary.BigEndian.AppendUint64(nil, uint64(kv.ModRevision)), kv.Key...), must(proto.Marshal(kv))))
		}
		return must(tx.CreateBucket([]byte("meta"))).Put([]byte("storageVersion"), []byte(db.storageVersion))
	}))
	check(out.Close())
	text := string(must(os.ReadFile(name)))
	check(os.Remove(name))
	w.snapshots[checksum(withChecksum(text))] = db.clone()
	return text
}

func withChecksum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return text + string(sum[:])
}

// walHead returns the metadata record with which a write-ahead log begins.
func walHead(cluster uint64) []byte {
	metadata := protowire.AppendVarint([]byte{2 << 3}, cluster)
	record := protowire.AppendBytes([]byte{1 << 3, 1, 3<<3 | byte(protowire.BytesType)}, metadata)
	return append(binary.LittleEndian.AppendUint64(nil, uint64(len(record))), record...)
}

// backUp is the host's hourly backup.
func (m *machine) backUp() {
	if p := m.running(etcd); p != nil && p.leader != nil {
		name := backupDir + "/etcd-" + timestamp() + ".db"
		m.put(name, file{snapshot: p.member.db.clone()})
		m.write(name+retention.RevisionSuffix, fmt.Sprintf("%x %d\n", p.member.db.id, p.member.db.revision))
	}
}

// restore is etcdutl snapshot restore.
func (m *machine) restore(dir, from string, args []string, revision int64) error {
	defer delete(m.files, from)
	saved := m.snapshots[checksum(m.read(from))]
	if m.files[dir] != nil || saved == nil {
		return exitUnless(m.files[dir] != nil, 1)
	}
	db, flag := saved.clone(), func(name string) string { return args[slices.Index(args, "--"+name)+1] }
	if db.revision = revision; revision <= saved.revision {
		db.revision = saved.revision + 1e9
	}
	m.createMember(dir, found(db, flag("initial-cluster"), flag("initial-cluster-token"), flag("name")))
	return nil
}
