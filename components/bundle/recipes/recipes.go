// Package recipes carries the nested build modules inside the clusterctl binary.
//
// Go cannot embed a directory that has a go.mod file. "make build" therefore packs the modules into recipes.zip and
// compiles with the build tag "recipes". The archive is not committed, and a build without the tag ignores it, so a
// binary never carries outdated recipes.
package recipes

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/components/release"
	"clusterctl/provision/file"
)

// PulumiDir is the nested module of the Pulumi CLI.
const PulumiDir = "provision/cloud/engine/build"

// Embedded returns the archive in this binary, or nil if it was built without one.
func Embedded() []byte { return embedded }

// Pack returns an archive of all build modules in a source checkout, without their tests. It is reproducible.
func Pack(checkout fs.FS) ([]byte, error) {
	dirs := []string{PulumiDir}
	for _, version := range release.Pinned() {
		r, err := release.For(version)
		if err != nil {
			return nil, err
		}
		for _, c := range r.Components {
			dirs = append(dirs, c.Dir)
		}
	}
	slices.Sort(dirs)
	return pack(checkout, slices.Compact(dirs))
}

// Copy copies the sources of a module into an existing directory. Unlike os.CopyFS, it replaces each link to a shared
// file with that file's content.
func Copy(to, module string) error {
	archive, err := pack(os.DirFS(module), []string{"."})
	if err != nil {
		return err
	}
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return err
	}
	return os.CopyFS(to, files)
}

func pack(checkout fs.FS, dirs []string) ([]byte, error) {
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, dir := range dirs {
		err := fs.WalkDir(checkout, dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || !IsSource(entry.Name()) {
				return err
			}
			data, err := fs.ReadFile(checkout, path)
			if err != nil {
				return err
			}
			w, err := archive.Create(path)
			if err == nil {
				_, err = w.Write(data)
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("cannot pack %s: %w", dir, err)
		}
	}
	err := archive.Close()
	return out.Bytes(), err
}

// IsSource reports whether a file name is an input of a module's build.
func IsSource(name string) bool {
	return strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") || name == "go.mod" || name == "go.sum"
}

// Unpack extracts an archive below dir, unless it is already there, and returns the root of the extracted tree.
func Unpack(archive []byte, dir string) (string, error) {
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return "", fmt.Errorf("cannot read the build files embedded in clusterctl: %w", err)
	}
	root := filepath.Join(dir, fmt.Sprintf("%.16x", sha256.Sum256(archive)))
	return root, CreateOnce(root, func(pending string) error { return os.CopyFS(pending, files) })
}

// CreateOnce creates dir with the content that fill writes, unless dir exists. The directory appears atomically and
// durably, so concurrent or interrupted runs never see part of it.
func CreateOnce(dir string, fill func(pending string) error) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	pending, err := os.MkdirTemp(filepath.Dir(dir), "pending-")
	if err != nil {
		return err
	}
	defer func() { _ = file.RemoveTree(pending) }()
	if err := errors.Join(os.Chmod(pending, 0o755), fill(pending)); err != nil {
		return err
	}
	err = filepath.WalkDir(pending, func(path string, _ fs.DirEntry, err error) error { return errors.Join(err, file.Sync(path)) })
	if err != nil {
		return err
	}
	if err := os.Rename(pending, dir); !errors.Is(err, fs.ErrExist) { // otherwise another run was faster
		return err
	}
	return nil
}
