package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/moby/sys/mountinfo"
)

// Mounts returns the mount points at or below path, as real paths, in the order in which they were mounted. It follows
// symbolic links. A path that does not exist has none.
func Mounts(path string) ([]string, error) {
	resolved, err := filepath.Abs(path)
	if err == nil {
		resolved, err = filepath.EvalSymlinks(resolved)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	mounts, err := mountinfo.GetMounts(mountinfo.PrefixFilter(resolved))
	if err != nil {
		return nil, fmt.Errorf("cannot list mounts in %s: %w", path, err)
	}
	points := make([]string, len(mounts))
	for i, m := range mounts {
		points[i] = m.Mountpoint
	}
	return points, nil
}

// RemoveTree is os.RemoveAll, except that it deletes nothing if path is or contains a mount point. Bind mounts count.
func RemoveTree(path string) error {
	if info, err := os.Lstat(path); err == nil && info.IsDir() {
		points, err := Mounts(path)
		if err != nil {
			return err
		}
		if len(points) > 0 {
			return fmt.Errorf("cannot delete %s: a file system is mounted at %s", path, points[0])
		}
	}
	return os.RemoveAll(path)
}
