package spec

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"clusterctl/provision/remedy"
)

// Size limits of the files that a spec or a flag names, in bytes.
const (
	MaxTextSize     = 64 << 20  // manifests, values, keys and other text
	MaxHostFileSize = 256 << 20 // the source of a host setting, which stays in memory
	MaxDataSize     = 1 << 30   // packed state, charts and extracted objects
)

var errNotRegular = errors.New("not a regular file")

// ReadFile reads a file that a spec or a flag names. It accepts a regular file, /dev/null, or a pipe that has a writer, as in
// a shell's <(command). Errors are of type *fs.PathError.
func ReadFile(path string, limit int64) ([]byte, error) {
	tooLarge := &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("the file is larger than %d MiB", limit>>20)}
	if info, err := os.Stat(path); err == nil && info.Size() > limit {
		return nil, tooLarge
	}
	data, err := ReadPrefix(path, limit+1)
	if int64(len(data)) > limit {
		return nil, tooLarge
	}
	return data, err
}

// ReadText is ReadFile for text. It returns UTF-8 without a byte order mark.
func ReadText(path string) ([]byte, error) { return readText(path, MaxTextSize) }

// ReadValues is ReadText for a chart's values file.
func ReadValues(path string) ([]byte, error) { return readText(path, maxValuesSize) }

// maxValuesSize limits a values file, whose parsed form needs 50 times its size.
const maxValuesSize = 16 << 20

// ReadSecret is ReadText for a password.
func ReadSecret(path string) (string, error) {
	text, err := ReadText(path)
	return TrimSecret(text), err
}

// TrimSecret removes the line ending that an editor or echo appends to a password.
func TrimSecret(text []byte) string { return string(bytes.TrimRight(text, "\r\n")) }

func readText(path string, limit int64) ([]byte, error) {
	data, err := ReadFile(path, limit)
	if err != nil {
		return nil, err
	}
	text, err := DecodeText(data)
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, nil
}

// DecodeText accepts UTF-8, and UTF-16 with a byte order mark. A NUL byte is an error, because it indicates another encoding.
func DecodeText(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(transform.Chain(unicode.BOMOverride(transform.Nop), encoding.UTF8Validator), data)
	if valid, _, hasNUL := bytes.Cut(text, []byte{0}); err != nil || hasNUL {
		return nil, remedy.With(fmt.Errorf("line %d is not UTF-8 text", bytes.Count(valid, []byte("\n"))+1), remedy.Do("save the file as UTF-8 text"))
	}
	return text, nil
}

// CheckRegular is the type check for a file that is streamed, or that a library opens. It leaves a missing file to that reader.
func CheckRegular(path string) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return &fs.PathError{Op: "read", Path: path, Err: errNotRegular}
	}
	return nil
}

// ReadPrefix is ReadFile for the first bytes of a file.
func ReadPrefix(path string, size int64) ([]byte, error) {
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
	var data bytes.Buffer
	if info != nil {
		data.Grow(int(min(info.Size(), size)) + bytes.MinRead) // A growing buffer would need three times the size.
	}
	if _, err = data.ReadFrom(io.LimitReader(f, size)); err == nil && pipe && data.Len() == 0 {
		err = &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("%w, but an empty pipe", errNotRegular)}
	}
	return data.Bytes(), err
}
