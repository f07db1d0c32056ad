package workflowtest

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/crypto/nacl/secretbox"

	"clusterctl/e2e/sim"
	"clusterctl/phases/backup"
	"clusterctl/phases/pipeline/session"
	"clusterctl/pki"
)

// WriteSnapshot writes a valid snapshot, and its metadata unless that is nil.
func WriteSnapshot(t *testing.T, path string, about *backup.Record) {
	t.Helper()
	WriteDatabase(t, path, map[string]string{"/registry/namespaces/default": "k8s\x00"})
	if about == nil {
		return
	}
	text, err := json.Marshal(about)
	if err == nil {
		err = os.WriteFile(path+".json", text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// WriteBareSnapshot writes a snapshot without metadata whose Secret is encrypted with a key, and returns its path. A ConfigMap in it
// quotes a Secret with another key.
func WriteBareSnapshot(t *testing.T, dir string, key pki.EncryptionKey) string {
	t.Helper()
	return WriteDatabase(t, filepath.Join(dir, "bare.db"), map[string]string{
		"/registry/configmaps/shop/notes": "k8s\x00/registry/secrets/shop/x\x10\x01k8s:enc:aescbc:v1:example:",
		"/registry/secrets/shop/db":       EncryptedWith(key),
	})
}

// EncryptedWith returns a Secret as an API server stores it.
func EncryptedWith(key pki.EncryptionKey) string {
	var nonce [24]byte
	var secret [32]byte
	copy(secret[:], key.Key.Reveal())
	return "k8s:enc:secretbox:v1:" + key.Name + ":" + string(secretbox.Seal(nonce[:], []byte("k8s\x00"), &nonce, &secret))
}

// WriteDatabase writes an etcd snapshot with the given values and returns its path.
func WriteDatabase(t *testing.T, path string, values map[string]string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	data, err := sim.Database(values)
	sum := sha256.Sum256(data)
	if err := errors.Join(err, os.WriteFile(path, append(data, sum[:]...), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

// OwnBackup writes a snapshot that fits the cluster and returns its path.
func OwnBackup(t *testing.T, o session.Session) string {
	t.Helper()
	stored, _, err := o.State.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "copy.db")
	WriteSnapshot(t, path, &backup.Record{Cluster: "dev", ClusterUID: stored.ClusterUID(), Taken: time.Now(), Encryption: []string{stored.Encryption()[0].Name}})
	return path
}

// RefusingBucket is a bucket whose credentials have expired.
type RefusingBucket struct{ backup.Copies }

func (RefusingBucket) String() string { return "s3://backups/" }

func (RefusingBucket) Upload(string, string) error { return ErrNo }

func (RefusingBucket) List(string) ([]string, error) { return nil, ErrNo }
