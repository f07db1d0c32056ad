package main

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// write installs the file atomically, after verifying its size and digest.
func (f file) write(content io.Reader) error {
	part, err := f.stage()
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(part.Name()) }()
	sum := sha256.New()
	size, err := io.Copy(io.MultiWriter(part, sum), io.LimitReader(content, f.Size+1))
	// A setgid directory would give the file another group.
	if err := errors.Join(err, part.Chown(os.Geteuid(), os.Getegid()), part.Chmod(f.Mode), part.Sync(), part.Close()); err != nil {
		return err
	}
	if size < f.Size {
		return fmt.Errorf("the transfer is incomplete: received %d of %d bytes", size, f.Size)
	}
	if got := hex.EncodeToString(sum.Sum(nil)); size != f.Size || got != f.SHA256 {
		return fmt.Errorf("checksum mismatch: received %d bytes with the digest %s, expected %d bytes with the digest %s", size, got, f.Size, f.SHA256)
	}
	return os.Rename(part.Name(), f.Path)
}

// stage creates a temporary file and deletes those of interrupted transfers. Uploads over SSH use the same prefix.
func (f file) stage() (*os.File, error) {
	dir, prefix := filepath.Dir(f.Path), "."+filepath.Base(f.Path)+".clusterctl-"
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), prefix) {
			_ = os.Remove(filepath.Join(dir, entry.Name()))
		}
	}
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) == nil && disk.Bavail*uint64(disk.Bsize) < uint64(f.Size) {
		return nil, syscall.ENOSPC // filling the disk first could stop etcd
	}
	return os.CreateTemp(dir, prefix+"*")
}
