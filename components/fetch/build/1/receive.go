package main

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

// maxChunk limits the size of a chunk, both in the stream and decompressed.
const maxChunk = 4 << 20

// receive installs the order's files from a stream of chunks. A chunk is a header followed by its data.
func (o order) receive(stream io.Reader, done func(path string)) error {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxChunk))
	if err != nil {
		return err
	}
	defer decoder.Close()
	content := &chunkReader{stream: stream, decoder: decoder, wire: make([]byte, maxChunk), plain: make([]byte, maxChunk)}
	for _, f := range o.Files {
		if err := f.write(io.LimitReader(content, f.Size)); err != nil {
			return fmt.Errorf("%s: %w", f.Path, err)
		}
		done(f.Path)
	}
	return nil
}

// chunkHeader is encoded in big-endian byte order.
type chunkHeader struct {
	Zstd bool
	Size uint32
}

type chunkReader struct {
	stream              io.Reader
	decoder             *zstd.Decoder
	wire, plain, unread []byte
}

func (r *chunkReader) Read(p []byte) (n int, err error) {
	for len(r.unread) == 0 {
		if r.unread, err = r.next(); err != nil {
			return 0, err
		}
	}
	n = copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *chunkReader) next() ([]byte, error) {
	var header chunkHeader
	if err := binary.Read(r.stream, binary.BigEndian, &header); err != nil {
		return nil, err
	}
	if header.Size > maxChunk {
		return nil, fmt.Errorf("the file transfer is corrupt: a chunk header declares %d bytes, but the limit is %d", header.Size, maxChunk)
	}
	data := r.wire[:header.Size]
	if _, err := io.ReadFull(r.stream, data); err != nil {
		return nil, err
	}
	if !header.Zstd {
		return data, nil
	}
	return r.decoder.DecodeAll(data, r.plain[:0])
}
