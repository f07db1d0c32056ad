package backup

import (
	"bytes"
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	cbor "k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/pki"
)

// The first bytes of a stored value tell its encoding (Kubernetes API Concepts, "HTTP media types").
const (
	protobufPrefix  = "k8s\x00"
	cborPrefix      = "\xd9\xd9\xf7"
	encryptedPrefix = "k8s:enc:"
)

// Object identifies a Kubernetes object in a snapshot.
type Object struct {
	Type            schema.GroupVersionKind // as stored
	Namespace, Name string
	Key             string // in etcd
	KMS             bool   // only a KMS plugin can decrypt it
}

func (o Object) String() string { return o.Type.Kind + " " + path.Join(o.Namespace, o.Name) }

// Index lists the contents of a snapshot. Unlike an API server, it also finds objects of APIs that are not served.
type Index struct {
	Kept
	Objects []Object            // sorted by key
	Keys    []pki.EncryptionKey // that decrypt its Secrets
}

// Index reads a snapshot. It refuses one that is damaged, or that the cluster's keys cannot decrypt.
func (s Store) Index(k Kept, stored *pki.Secrets) (*Index, error) {
	if k.Record != nil {
		if err := s.sameCluster(k.Path, k.Record, stored); err != nil {
			return nil, err
		}
	}
	out, needed, prefix := &Index{Kept: k}, samples{}, registryPrefix(s.Spec)
	err := eachCurrent(k.Path, prefix, func(key string, value []byte) {
		o := identify(value)
		if c, encrypted := parseCiphertext(value); encrypted && strings.HasPrefix(key, prefix+"secrets/") {
			o = Object{Type: corev1.SchemeGroupVersion.WithKind("Secret"), Namespace: path.Base(path.Dir(key)), Name: path.Base(key), KMS: c.provider == "kms"}
			if !o.KMS {
				needed.add(c)
			}
		}
		if o.Key = key; o.Name == path.Base(key) { // The API server's internal records have no name.
			out.Objects = append(out.Objects, o)
		}
	})
	if err := checkData(k.Path, len(out.Objects), err); err != nil {
		return nil, err
	}
	slices.SortFunc(out.Objects, func(a, b Object) int { return cmp.Compare(a.Key, b.Key) })
	keys, notes, err := s.findKeys(k, needed, stored)
	if err != nil {
		return nil, err
	}
	for _, note := range notes {
		warn(s.State, note)
	}
	out.Keys = keys
	return out, nil
}

// eachCurrent visits the newest value of each key with the prefix, unless the key is deleted.
func eachCurrent(file, prefix string, visit func(key string, value []byte)) error {
	return viewDatabase(file, func(tx *bolt.Tx) error {
		revisions := tx.Bucket([]byte("key"))
		if revisions == nil {
			return nil
		}
		seen, cursor := sets.New[string](), revisions.Cursor()
		for revision, data := cursor.Last(); revision != nil; revision, data = cursor.Prev() {
			var kv mvccpb.KeyValue
			if err := proto.Unmarshal(data, &kv); err != nil {
				return err
			}
			key := string(kv.Key)
			if !seen.Has(key) && len(kv.Value) > 0 && strings.HasPrefix(key, prefix) {
				visit(key, kv.Value)
			}
			seen.Insert(key)
		}
		return nil
	})
}

// identify returns the type and name of a stored value, or zero if it is not a Kubernetes object.
func identify(value []byte) Object {
	var header metav1.PartialObjectMetadata
	switch {
	case bytes.HasPrefix(value, []byte(protobufPrefix)):
		var envelope runtime.Unknown
		if envelope.Unmarshal(value[len(protobufPrefix):]) != nil || header.Unmarshal(envelope.Raw) != nil {
			return Object{}
		}
		header.APIVersion, header.Kind = envelope.APIVersion, envelope.Kind
	case bytes.HasPrefix(value, []byte(cborPrefix)):
		var u unstructured.Unstructured
		if cbor.Unmarshal(value, &u.Object) != nil {
			return Object{}
		}
		return Object{Type: u.GroupVersionKind(), Namespace: u.GetNamespace(), Name: u.GetName()}
	case json.Unmarshal(value, &header) != nil:
		return Object{}
	}
	return Object{Type: header.GroupVersionKind(), Namespace: header.Namespace, Name: header.Name}
}
