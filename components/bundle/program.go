package bundle

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/zstd"

	"clusterctl/components/release"
)

// Blob returns the content of an artifact in a store, or nil if the store has no intact copy.
func Blob(dir, sha string) []byte {
	data, err := os.ReadFile(store(dir).blob(sha))
	if err != nil || sha256Hex(data) != sha {
		return nil
	}
	return data
}

// Program returns the binary of an artifact, or the binary in its image.
func (b *Bundle) Program(a Artifact) ([]byte, error) {
	if err := b.Check(a); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(b.Path(a))
	if err != nil || a.Kind == release.Binary {
		return data, err
	}
	const zstdMagic = "\x28\xb5\x2f\xfd"
	layer, err := firstInTar(bytes.NewReader(data), zstdMagic)
	if err != nil {
		return nil, fmt.Errorf("cannot find the layer of image %s: %w", a.Name, err)
	}
	content, err := zstd.NewReader(bytes.NewReader(layer))
	if err != nil {
		return nil, err
	}
	defer content.Close()
	program, err := firstInTar(content, elf.ELFMAG)
	if err != nil {
		return nil, fmt.Errorf("cannot find the binary of image %s: %w", a.Name, err)
	}
	return program, nil
}

// firstInTar returns the first file of a tar archive that starts with the given bytes.
func firstInTar(archive io.Reader, magic string) ([]byte, error) {
	for files := tar.NewReader(archive); ; {
		if _, err := files.Next(); errors.Is(err, io.EOF) {
			return nil, os.ErrNotExist
		} else if err != nil {
			return nil, err
		}
		if data, err := io.ReadAll(files); err != nil || bytes.HasPrefix(data, []byte(magic)) {
			return data, err
		}
	}
}
