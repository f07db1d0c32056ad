package spec

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// JoinPath resolves a path against a directory as the operating system does: after a symbolic link, ".." is the parent of the
// link's target. The result stays correct if filepath.Clean or filepath.Abs is applied to it.
func JoinPath(dir, path string) string {
	if !filepath.IsAbs(path) && dir != "" {
		path = dir + "/" + path
	}
	path = cleanPath(path)
	if wd, err := os.Getwd(); err == nil && strings.HasPrefix(path, "..") {
		if resolved := cleanPath(wd + "/" + path); resolved != filepath.Join(wd, path) { // $PWD contains a link.
			return resolved
		}
	}
	return path
}

// cleanPath is filepath.Clean, except that it follows a link before it removes the ".." after it.
func cleanPath(path string) string {
	out := "."
	if filepath.IsAbs(path) {
		out = "/"
	}
	for name := range strings.SplitSeq(path, "/") {
		if name == ".." {
			out = linkTarget(out)
		}
		out = filepath.Join(out, name)
	}
	return out
}

// linkTarget returns path itself unless it is a working link.
func linkTarget(path string) string {
	if info, err := os.Lstat(path); err == nil && info.Mode()&fs.ModeSymlink != 0 {
		if target, err := filepath.EvalSymlinks(path); err == nil {
			return target
		}
	}
	return path
}

// fromCluster returns a path in a layer as the cluster's file would write it.
func (d *document) fromCluster(l *layer, path string) string {
	resolved, short := JoinPath(filepath.Dir(l.path), path), filepath.Join(l.dir, path)
	if !filepath.IsAbs(path) && JoinPath(d.dir, short) == resolved {
		return short
	}
	return absolutePath(resolved)
}

func absolutePath(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
