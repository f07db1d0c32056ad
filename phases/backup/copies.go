package backup

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/storage/state"
)

// Copies is where backups are beside this machine; bucket.Store is one.
type Copies interface {
	String() string // begins all their names for people: s3://bucket/prefix/
	Upload(name, path string) error
	Download(name, path string) error
	Read(name string) (content []byte, version string, err error)
	List(prefix string) ([]string, error)
	Size(name string) (int64, error) // 0 for a missing object
	Remove(name string) error
}

// about is the end of the name of what is said of a backup. It is written last and removed first: a backup without it is
// not whole.
const about = ".json"

// CopyTo copies a backup with all that stands beside it, and returns the name of the copy.
// The copy is encrypted, unless the spec has no recipients and allows that.
func CopyTo(to Copies, file string, sealed state.Sealed) (string, error) {
	if err := sealed.Exposure("the snapshot", to).Err(); err != nil {
		return "", err
	}
	name := filepath.Base(file)
	object, plain := name, []string{"", state.PackedSuffix, about}
	if len(sealed.Recipients) > 0 {
		object, plain = name+encrypted, plain[1:]
		if err := uploadEncrypted(to, object, file, sealed.Recipients); err != nil {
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

// listCopies returns the complete backups in a bucket without their records, the newest first by their names. The cluster's
// state may be in the same place.
func listCopies(from Copies) ([]Kept, error) {
	names, err := from.List("")
	exists := sets.New(names...)
	var out []Kept
	for _, name := range slices.Backward(names) {
		name, whole := strings.CutSuffix(name, about)
		if !whole || path.Ext(name) != ".db" {
			continue
		}
		k := Kept{Path: from.String() + name, withState: exists.Has(name + state.PackedSuffix)}
		if exists.Has(name + encrypted) {
			k.Path += encrypted
		}
		out = append(out, k)
	}
	return out, err
}

// readRecord sets k.Record or k.Unreadable. It sets neither if a host has just pruned the backup.
func readRecord(from Copies, k *Kept) {
	k.Record = nil
	text, version, err := from.Read(copyName(from, *k) + about)
	if err == nil && version == "" {
		return
	}
	var record Record
	if err == nil {
		err = json.Unmarshal(text, &record)
	}
	if err != nil {
		k.Unreadable = fmt.Errorf("cannot read the metadata of backup %s: %w", k.Path, err)
		return
	}
	k.Record, k.Size = &record, record.Bytes
}

// parallelReads is the number of connections that the S3 client keeps open.
const parallelReads = 16

// CopiesIn returns the backups that were copied, the newest first by their names. It fails if the bucket stops responding.
func CopiesIn(from Copies) ([]Kept, error) {
	out, err := listCopies(from)
	if err != nil {
		return nil, err
	}
	return readRecords(from, out)
}

// readRecords adds the records to listed backups, and drops those that were pruned meanwhile.
func readRecords(from Copies, out []Kept) ([]Kept, error) {
	for batch := range slices.Chunk(out, parallelReads) {
		var reads sync.WaitGroup
		for i := range batch {
			reads.Go(func() { readRecord(from, &batch[i]) })
		}
		reads.Wait()
		if i := slices.IndexFunc(batch, Kept.unanswered); i >= 0 {
			return nil, batch[i].Unreadable
		}
	}
	return slices.DeleteFunc(out, func(k Kept) bool { return k.Record == nil && k.Unreadable == nil }), nil
}

// unanswered reports whether the record is unreadable because of the network or an interruption, not because of the object.
func (k Kept) unanswered() bool {
	_, network := errors.AsType[net.Error](k.Unreadable)
	return network || errors.Is(k.Unreadable, context.Canceled)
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
// It never replaces a local backup, because the writers of the bucket are less trusted.
func BringBack(from Copies, name string, dir *state.Dir) (string, error) {
	name = strings.TrimSuffix(name, encrypted)
	local, err := dir.BackupPath(path.Base(name))
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(local); errors.Is(err, fs.ErrNotExist) {
		return download(from, name, local, dir)
	}
	other := strings.TrimSuffix(local, ".db") + "-downloaded.db"
	if err := removeFiles(other); err != nil {
		return "", err
	}
	if _, err := download(from, name, other, dir); err != nil {
		return "", errors.Join(err, removeFiles(other))
	}
	if slices.ContainsFunc(fileSuffixes, func(end string) bool { return checksumOf(local+end) != checksumOf(other+end) }) {
		return other, nil
	}
	return local, removeFiles(other)
}

// fileSuffixes end the names of a local backup's files.
var fileSuffixes = []string{"", about, state.PackedSuffix}

func removeFiles(backup string) error {
	for _, end := range fileSuffixes {
		if err := os.Remove(backup + end); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// checksumOf returns the SHA-256 of the part of a file that can be read.
func checksumOf(path string) [sha256.Size]byte {
	sum := sha256.New()
	if f, err := os.Open(path); err == nil {
		defer f.Close()
		_, _ = io.Copy(sum, f)
	}
	return [sha256.Size]byte(sum.Sum(nil))
}

func download(from Copies, name, file string, dir *state.Dir) (string, error) {
	names, err := from.List(name)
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
	if !slices.Contains(names, name+state.PackedSuffix) {
		return file, borrowState(from, file, dir)
	}
	return file, nil
}
