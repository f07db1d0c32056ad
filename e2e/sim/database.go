package sim

import (
	"errors"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// Database returns the file of an etcd database with the given keys and values.
func Database(values map[string]string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "database-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path := filepath.Join(dir, "db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		return nil, err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		revisions, err := tx.CreateBucket([]byte("key"))
		for key, value := range values {
			data, invalid := proto.Marshal(&mvccpb.KeyValue{Key: []byte(key), Value: []byte(value)})
			err = errors.Join(err, invalid, revisions.Put([]byte(key), data))
		}
		return err
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}
