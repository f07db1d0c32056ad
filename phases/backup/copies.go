package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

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
// With recipients, the copy is encrypted.
func CopyTo(to Copies, file string, recipients ...age.Recipient) (string, error) {
	name := filepath.Base(file)
	object, plain := name, []string{"", state.PackedSuffix, about}
	if len(recipients) > 0 {
		object, plain = name+encrypted, plain[1:]
		if err := uploadEncrypted(to, object, file, recipients); err != nil {
			return "", err
		}
	}
	for _, end := range plain {
		if _, err := os.Stat(file + end); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := to.Upload(name+end, file+end); err != nil {
			return "", err
		}
	}
	return to.String() + object, nil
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
		if err == nil && len(text) == 0 {
			continue // A host has just pruned it.
		}
		k := Kept{Path: from.String() + name, withState: slices.Contains(names, name+state.PackedSuffix)}
		if slices.Contains(names, name+encrypted) {
			k.Path += encrypted
		}
		if err == nil {
			err = json.Unmarshal(text, &k.Record)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the metadata of backup %s: %w", k.Path, err)
		}
		k.Size = k.Record.Bytes
		out = append([]Kept{k}, out...)
	}
	return out, nil
}

// copyName returns the name that all objects of a backup start with.
func copyName(from Copies, k Kept) string {
	return strings.TrimSuffix(strings.TrimPrefix(k.Path, from.String()), encrypted)
}

// RemoveCopy deletes one that CopiesIn returned.
func RemoveCopy(from Copies, k Kept) error {
	name := copyName(from, k)
	for _, end := range []string{about, state.PackedSuffix, encrypted, ""} {
		if err := from.Remove(name + end); err != nil {
			return err
		}
	}
	return nil
}

// BringBack copies a backup with all that stands beside it to this machine, and returns its path there.
func BringBack(from Copies, name string, dir *state.Dir) (string, error) {
	name = strings.TrimSuffix(name, encrypted)
	names, err := from.List(name)
	if err != nil {
		return "", err
	}
	file, err := dir.BackupPath(path.Base(name))
	if err != nil {
		return "", err
	}
	found := slices.Contains(names, name+encrypted)
	if found {
		if err := downloadEncrypted(from, name+encrypted, file, dir); err != nil {
			return "", err
		}
	}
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
		return "", fmt.Errorf("backup %s%s does not exist", from, name)
	}
	if slices.Contains(names, name+encrypted) && !slices.Contains(names, name+state.PackedSuffix) {
		return file, borrowState(from, file)
	}
	return file, nil
}
