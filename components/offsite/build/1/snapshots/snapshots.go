// Package snapshots reads the directory in which a host keeps its etcd snapshots.
package snapshots

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"clusterctl/components/offsite/build/1/retention"
)

// List returns the complete snapshots, or an error if there is none. The backup script ensures that the newest is last.
func List(dir string) ([]retention.Backup, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var out []retention.Backup
	for _, e := range entries {
		if _, ok := retention.ParseSnapshot(e.Name(), ""); !ok {
			continue
		}
		revision, err := os.ReadFile(filepath.Join(dir, e.Name()+retention.RevisionSuffix))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		b, _ := retention.ParseSnapshot(e.Name(), string(revision))
		out = append(out, b)
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("no snapshot in %s", dir)
	}
	return out, nil
}
