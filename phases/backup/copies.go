package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"clusterctl/phases/state"
)

// Copies is where backups are beside this machine; bucket.Store is one.
type Copies interface {
	String() string // begins all their names for people: s3://bucket/prefix/
	Upload(name, path string) error
	Download(name, path string) error
	Read(name string) (content []byte, version string, err error)
	List(prefix string) ([]string, error)
	Remove(name string) error
}

// about is the end of the name of what is said of a backup. It is written last and removed first: a backup without it is
// not whole.
const about = ".json"

// CopyTo copies a backup with all that stands beside it, and returns the name of the copy.
func CopyTo(to Copies, file string) (string, error) {
	name := filepath.Base(file)
	for _, end := range []string{"", state.PackedSuffix, about} {
		if _, err := os.Stat(file + end); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := to.Upload(name+end, file+end); err != nil {
			return "", err
		}
	}
	return to.String() + name, nil
}

// CopiesIn returns the backups that were copied, the newest first by their names. The cluster's state may be in the same place.
func CopiesIn(from Copies) ([]Kept, error) {
	names, err := from.List("")
	if err != nil {
		return nil, err
	}
	var out []Kept
	for _, name := range names {
		name, whole := strings.CutSuffix(name, about)
		if !whole || path.Ext(name) != ".db" {
			continue
		}
		text, _, err := from.Read(name + about)
		k := Kept{Path: from.String() + name}
		if err == nil {
			err = json.Unmarshal(text, &k.Record)
		}
		if err != nil {
			return nil, fmt.Errorf("read the metadata of backup %s: %w", k.Path, err)
		}
		k.Size = k.Record.Bytes
		out = append([]Kept{k}, out...)
	}
	return out, nil
}

// RemoveCopy deletes one that CopiesIn returned.
func RemoveCopy(from Copies, k Kept) error {
	name := strings.TrimPrefix(k.Path, from.String())
	for _, end := range []string{about, state.PackedSuffix, ""} {
		if err := from.Remove(name + end); err != nil {
			return err
		}
	}
	return nil
}

// BringBack copies a backup with all that stands beside it to this machine, and returns its path there.
func BringBack(from Copies, name string, dir *state.Dir) (string, error) {
	names, err := from.List(name)
	if err != nil {
		return "", err
	}
	file, err := dir.BackupPath(path.Base(name))
	if err != nil {
		return "", err
	}
	found := false
	for _, there := range names {
		end := strings.TrimPrefix(there, name)
		if end != "" && end != about && end != state.PackedSuffix {
			continue
		}
		found = found || end == ""
		if err := from.Download(there, file+end); err != nil {
			return "", err
		}
	}
	if !found {
		return "", fmt.Errorf("there is no backup %s%s", from, name)
	}
	return file, nil
}
