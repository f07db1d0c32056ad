package bundle

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"clusterctl/provision/file"
)

// store is the directory that holds all bundles of a machine:
//
//	blobs/sha256/<hex>              artifacts, shared by all bundles
//	<version>-<os>-<arch>/          manifest.json and sbom.cdx.json
//	builds/<key>.json, .lock        which inputs gave which blob
//	origins/<hex>                   the digest under which a bundle was received, by its own
//	checked/<hex>                   the file in which a blob was found right
//	recipes/                        extracted build modules, and their copies for unpinned patches
//	tmp/<key>/                      a build in progress
//
// A file gets its final name by rename after its content is on disk, so a
// killed builder leaves nothing half written under a final name.
type store string

func (s store) blob(sha string) string     { return filepath.Join(string(s), "blobs", "sha256", sha) }
func (s store) checked(sha string) string  { return filepath.Join(string(s), "checked", sha) }
func (s store) origin(sha string) string   { return filepath.Join(string(s), "origins", sha) }
func (s store) record(key string) string   { return filepath.Join(string(s), "builds", key+".json") }
func (s store) scratch(key string) string  { return filepath.Join(string(s), "tmp", key) }
func (s store) bundle(name string) string  { return filepath.Join(string(s), name) }
func (s store) lockfile(key string) string { return filepath.Join(string(s), "builds", key+".lock") }

// lock waits until no other process builds key. The kernel ends the lock with
// its holder, however that dies.
func (s store) lock(ctx context.Context, key string) (unlock func(), err error) {
	if err := os.MkdirAll(filepath.Join(string(s), "builds"), 0o755); err != nil {
		return nil, fmt.Errorf("cannot create the bundle store: %w", err)
	}
	f, err := file.Lock(ctx, s.lockfile(key), "", func(string) error { return nil })
	if err != nil {
		return nil, fmt.Errorf("cannot acquire the build lock: %w", err)
	}
	return func() { f.Close() }, nil
}

// add moves a finished file into the store and gives its digest and size.
func (s store) add(path string, mode os.FileMode) (sha string, size int64, err error) {
	sha, size, err = digest(path)
	if err != nil {
		return "", 0, err
	}
	if err := os.Chmod(path, mode); err != nil {
		return "", 0, err
	}
	if err := file.Sync(path); err != nil {
		return "", 0, err
	}
	final := s.blob(sha)
	if err := os.MkdirAll(filepath.Dir(final), 0o755); err != nil {
		return "", 0, fmt.Errorf("cannot create the bundle store: %w", err)
	}
	if err := os.Rename(path, final); err != nil {
		return "", 0, fmt.Errorf("cannot store %s: %w", filepath.Base(path), err)
	}
	return sha, size, file.Sync(filepath.Dir(final))
}

// holds checks that a blob is there and has its content.
func (s store) holds(sha string, size int64) error {
	got, n, err := digest(s.blob(sha))
	switch {
	case err != nil:
		return err
	case n != size:
		return fmt.Errorf("the file has %d bytes, expected %d", n, size)
	case got != sha:
		return fmt.Errorf("blob %s is corrupt: its actual digest is %s", sha, got)
	}
	return nil
}

func digest(path string) (sha string, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	h := sha256.New()
	size, err = io.Copy(h, f)
	if err != nil {
		return "", 0, fmt.Errorf("cannot read %s: %w", path, err)
	}
	return hex.EncodeToString(h.Sum(nil)), size, nil
}

// writeFile replaces path as a whole, and makes its directory.
func writeFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := file.Write(path, data, 0o644); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

// encode gives the one JSON form of v: equal values, equal bytes.
func encode(v any) ([]byte, error) {
	data, err := json.MarshalIndent(v, "", "  ")
	return append(data, '\n'), err
}
