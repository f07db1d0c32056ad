package spec

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"clusterctl/provision/remedy"
)

// Size limits of the files that a spec or a flag names, in bytes.
const (
	MaxTextSize = 64 << 20 // manifests, values, keys and other text
	MaxDataSize = 1 << 30  // host files and packed state
)

var errNotRegular = errors.New("not a regular file")

// ReadFile reads a file that a spec or a flag names. It accepts a regular file, /dev/null, or a pipe that has a writer, as in
// a shell's <(command). Errors are of type *fs.PathError.
func ReadFile(path string, limit int64) ([]byte, error) {
	tooLarge := &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("the file is larger than %d MiB", limit>>20)}
	if info, err := os.Stat(path); err == nil && info.Size() > limit {
		return nil, tooLarge
	}
	data, err := readPrefix(path, limit+1)
	if int64(len(data)) > limit {
		return nil, tooLarge
	}
	return data, err
}

// ReadText is ReadFile for text. It removes a byte order mark, and converts UTF-16 to UTF-8.
func ReadText(path string) ([]byte, error) {
	data, err := ReadFile(path, MaxTextSize)
	if err != nil {
		return nil, err
	}
	if data = toUTF8(data); bytes.IndexByte(data, 0) >= 0 {
		return nil, &fs.PathError{Op: "read", Path: path, Err: remedy.With(errors.New("the file contains NUL bytes"), "save the file as UTF-8 text")}
	}
	return data, nil
}

// CheckRegular is the type check for a file that is streamed, or that a library opens. It leaves a missing file to that reader.
func CheckRegular(path string) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return &fs.PathError{Op: "read", Path: path, Err: errNotRegular}
	}
	return nil
}

func readPrefix(path string, size int64) ([]byte, error) {
	info, err := os.Stat(path)
	pipe := err == nil && info.Mode()&fs.ModeNamedPipe != 0
	if err := CheckRegular(path); err != nil && !pipe && path != os.DevNull {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // Otherwise, opening a pipe waits for a writer.
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	if err := syscall.SetNonblock(int(f.Fd()), false); err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	data, err := io.ReadAll(io.LimitReader(f, size))
	if err == nil && pipe && len(data) == 0 {
		err = &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("%w, but an empty pipe", errNotRegular)}
	}
	return data, err
}

// toUTF8 decodes text that has a byte order mark. It returns any other data unchanged.
func toUTF8(data []byte) []byte {
	if text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data); err == nil {
		return text
	}
	return data
}
