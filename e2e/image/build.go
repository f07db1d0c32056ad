package image

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"clusterctl/provision/file"
)

// Cached returns an archive of the images that build returns, and keeps it at a path.
func Cached(path string, build func() (map[string]v1.Image, error)) ([]byte, error) {
	if archive, err := os.ReadFile(path); err == nil {
		return archive, nil
	}
	images, err := build()
	if err != nil {
		return nil, err
	}
	archive, err := ArchiveAll(images)
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755)); err != nil {
		return nil, err
	}
	return archive, file.Write(path, archive, 0o644)
}

// Content writes a part of an image.
type Content func(*tar.Writer) error

// Build returns an image with one layer.
func Build(config v1.Config, contents ...Content) (v1.Image, error) {
	var files bytes.Buffer
	w := tar.NewWriter(&files)
	for _, write := range append(contents, (*tar.Writer).Close) {
		if err := write(w); err != nil {
			return nil, err
		}
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil },
		tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	return FromLayers(config, layer)
}

// File is an executable file.
func File(name string, content []byte) Content {
	return func(w *tar.Writer) error {
		if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o755, Size: int64(len(content))}); err != nil {
			return err
		}
		_, err := w.Write(content)
		return err
	}
}

// Symlink is a symbolic link.
func Symlink(name, target string) Content {
	return func(w *tar.Writer) error {
		return w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target, Mode: 0o777})
	}
}

// GoBinary is a static binary that is built from a version of a Go package.
func GoBinary(ctx context.Context, name, pkg, version string) Content {
	return func(w *tar.Writer) error {
		dir, err := os.MkdirTemp("", "clusterctl-image-")
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		cmd := exec.CommandContext(ctx, "go", "install", "-ldflags=-s -w", pkg+"@"+version)
		cmd.Env = append(os.Environ(), "GOBIN="+dir, "CGO_ENABLED=0")
		if _, err := Output(cmd); err != nil {
			return err
		}
		binary, err := os.ReadFile(filepath.Join(dir, filepath.Base(pkg)))
		if err != nil {
			return err
		}
		return File(name, binary)(w)
	}
}

// unused matches PostgreSQL's JIT compiler, Perl and documentation, which are most of the packages' size.
var unused = regexp.MustCompile(`^\./(dev/|var/(cache|lib/apt)/|usr/share/(doc|man|locale|i18n)/)|perl|libLLVM|libz3|llvmjit|/bitcode/`)

// DebianPackages is the files of packages and their dependencies, with a shell.
func DebianPackages(ctx context.Context, names ...string) Content {
	return func(w *tar.Writer) error {
		root, err := Output(exec.CommandContext(ctx, "unshare", "--mount", "mmdebstrap", "--quiet", "--variant=extract", "--format=tar",
			"--include="+strings.Join(names, ",")+",coreutils,dash,libc-bin", "bookworm", "-"))
		if err != nil {
			return fmt.Errorf("the image needs mmdebstrap: %w", err)
		}
		for files := tar.NewReader(bytes.NewReader(root)); ; {
			header, err := files.Next()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err == nil && !unused.MatchString(header.Name) {
				if err = w.WriteHeader(header); err == nil {
					_, err = io.Copy(w, files)
				}
			}
			if err != nil {
				return err
			}
		}
	}
}

// Output returns the standard output of a command. Its error includes the standard error.
func Output(cmd *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return out, nil
}
