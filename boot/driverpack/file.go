package driverpack

import (
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"
)

const chunkSize = 256 << 10

// File reads a file of a pack, for one goroutine at a time.
type File struct {
	data   []byte
	extent extent
	chunk  []byte // the last one read, or empty
	index  int64  // of chunk
}

// Size returns the file's size.
func (f *File) Size() int64 { return f.extent.Size }

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		at := off + int64(n)
		if at < 0 || at >= f.Size() {
			return n, io.EOF
		}
		if err := f.load(at / chunkSize); err != nil {
			return n, err
		}
		n += copy(p[n:], f.chunk[at%chunkSize:])
	}
	return n, nil
}

func (f *File) load(index int64) (err error) {
	if len(f.chunk) > 0 && f.index == index {
		return nil
	}
	block := f.data[f.extent.Bounds[index]:f.extent.Bounds[index+1]]
	if n, err := s2.DecodedLen(block); err != nil || int64(n) != min(chunkSize, f.Size()-index*chunkSize) {
		return fmt.Errorf("%w: a chunk has the wrong size", ErrDamaged)
	}
	if f.chunk, err = s2.Decode(f.chunk[:cap(f.chunk)], block); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	f.index = index
	return nil
}

// appendFile compresses a file onto the end of a pack.
func appendFile(pack, file []byte) (extent, []byte) {
	e := extent{Size: int64(len(file)), Bounds: []uint32{uint32(len(pack))}}
	buf := make([]byte, s2.MaxEncodedLen(chunkSize))
	for chunk := range slices.Chunk(file, chunkSize) {
		//lint:ignore SA1019 the format of driver packs has S2
		pack = append(pack, s2.EncodeBetter(buf, chunk)...)
		e.Bounds = append(e.Bounds, uint32(len(pack)))
	}
	return e, pack
}
