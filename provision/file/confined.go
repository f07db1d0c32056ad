package file

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// WriteTree writes private files below dir, which it creates. It is for untrusted names: neither ".." nor a symbolic link
// leads out of dir. The files are on disk when it returns, but a crash can leave one incomplete.
func WriteTree(dir string, files map[string][]byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			return err
		}
		f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		_, err = f.Write(files[name])
		if err := errors.Join(err, f.Sync(), f.Close(), Sync(filepath.Dir(f.Name()))); err != nil {
			return err
		}
	}
	return Sync(dir)
}
