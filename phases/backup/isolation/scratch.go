package isolation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
)

const (
	scratchPrefix = SupervisorName + "-"
	dataName      = "data"
	// rootName is the mount point of the root directory. It is created under the lock, and marks a scratch directory as ours.
	rootName = "sandbox-root"
)

// scratch is a private temporary directory that is locked while it is in use.
type scratch struct {
	path string
	lock *os.File
}

func newScratch(ctx context.Context) (*scratch, error) {
	parent, err := filepath.Abs(os.TempDir())
	if err != nil {
		return nil, err
	}
	path, err := os.MkdirTemp(parent, scratchPrefix)
	if err != nil {
		return nil, err
	}
	lock, err := file.LockDir(ctx, path, func() error { return nil })
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	s := &scratch{path, lock}
	for _, name := range []string{rootName, dataName} {
		if err := os.Mkdir(filepath.Join(path, name), 0o700); err != nil {
			return nil, errors.Join(err, s.remove())
		}
	}
	return s, nil
}

// remove deletes the data before the mark, so that removeAbandoned can finish an interrupted removal.
func (s *scratch) remove() error {
	return errors.Join(file.RemoveTree(filepath.Join(s.path, dataName)), file.RemoveTree(s.path), s.lock.Close())
}

// removeAbandoned deletes this user's scratch directories that outlived their supervisor, as after a power failure.
func removeAbandoned(ctx context.Context) error {
	entries, _ := os.ReadDir(os.TempDir()) // A temporary directory need not be listable.
	var errs []error
	for _, entry := range entries {
		if !entry.IsDir() || !strings.HasPrefix(entry.Name(), scratchPrefix) {
			continue
		}
		path := filepath.Join(os.TempDir(), entry.Name())
		var mark syscall.Stat_t
		if syscall.Lstat(filepath.Join(path, rootName), &mark) != nil || int(mark.Uid) != os.Geteuid() {
			continue
		}
		if lock, err := file.LockDir(ctx, path, func() error { return syscall.EBUSY }); err == nil {
			errs = append(errs, (&scratch{path, lock}).remove())
		}
	}
	return errors.Join(errs...)
}

// EnsureSpace deletes abandoned sandboxes, and fails unless the temporary directory then has room for so many bytes.
func EnsureSpace(ctx context.Context, bytes int64) error {
	if err := removeAbandoned(ctx); err != nil {
		return fmt.Errorf("cannot delete the files of an earlier copy: %w", err)
	}
	var disk syscall.Statfs_t
	if err := syscall.Statfs(os.TempDir(), &disk); err != nil {
		return fmt.Errorf("cannot use the temporary directory %s: %w", os.TempDir(), err)
	}
	if free := int64(disk.Bavail) * int64(disk.Bsize); free < bytes {
		return remedy.With(remedy.Refuse("not enough disk space in %s: the copy needs %d MiB, and %d MiB are free", os.TempDir(), bytes>>20, free>>20),
			remedy.Do("set TMPDIR to a directory on a larger file system"))
	}
	return nil
}

// UnnamedFile returns a temporary file that disappears when it is closed, and a path by which this process can open it.
func UnnamedFile() (f *os.File, path string, err error) {
	if f, err = os.CreateTemp("", scratchPrefix); err != nil {
		return nil, "", err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, "", errors.Join(err, f.Close())
	}
	return f, fmt.Sprintf("/proc/self/fd/%d", f.Fd()), nil
}
