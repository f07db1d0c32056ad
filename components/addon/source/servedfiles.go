package source

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"clusterctl/provision/spec"
)

// fileRequest is the interpreter's request for a file or a directory.
type fileRequest struct {
	Path    string
	Content bool // also send the data of a file
}

// servedFile is the answer to a fileRequest.
type servedFile struct {
	Path    string // absolute, without symbolic links
	IsDir   bool
	Data    []byte
	Error   string
	Missing bool
}

func (q fileRequest) answer() servedFile {
	resolved, err := resolve(q.Path)
	var file servedFile
	if err == nil {
		file, err = fileRequest{resolved, q.Content}.read()
	}
	if err != nil {
		return servedFile{Error: err.Error(), Missing: errors.Is(err, fs.ErrNotExist)}
	}
	return file
}

// resolve returns an absolute path without symbolic links. Unlike filepath.Abs, it follows a link that precedes "..".
func resolve(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = dir + "/" + path
	}
	return filepath.EvalSymlinks(path)
}

func (q fileRequest) read() (out servedFile, err error) {
	info, err := os.Stat(q.Path)
	if err != nil {
		return out, err
	}
	if out.Path, out.IsDir = q.Path, info.IsDir(); q.Content && !out.IsDir {
		out.Data, err = spec.ReadFile(q.Path, spec.MaxTextSize)
	}
	return out, err
}

// servedFiles is the interpreter's only access to files.
type servedFiles func(fileRequest) (servedFile, error)

func filesFrom(to *json.Encoder, from *json.Decoder) servedFiles {
	return func(q fileRequest) (file servedFile, err error) {
		if err = to.Encode(reply{File: &q}); err == nil {
			err = from.Decode(&file)
		}
		switch {
		case file.Missing:
			err = &fs.PathError{Op: "open", Path: q.Path, Err: fs.ErrNotExist}
		case file.Error != "":
			err = errors.New(file.Error)
		}
		return file, err
	}
}
