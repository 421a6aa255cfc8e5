package layer

import (
	"math/bits"
	"sync"
)

// Buffer is memory for a layer's own copy of a request's data. Its content is undefined at first.
type Buffer struct{ Bytes []byte }

// buffers holds the free ones, by the logarithm of their capacity.
var buffers [64]sync.Pool

// NewBuffer returns a buffer of n bytes.
func NewBuffer(n uint64) *Buffer {
	class := bits.Len64(max(n, 4096) - 1)
	b, ok := buffers[class].Get().(*Buffer)
	if !ok {
		b = &Buffer{make([]byte, 1<<class)}
	}
	b.Bytes = b.Bytes[:n]
	return b
}

// Free gives the buffer up. It may be nil.
func (b *Buffer) Free() {
	if b != nil {
		buffers[bits.Len(uint(cap(b.Bytes)-1))].Put(b)
	}
}

// Slice appends to out the parts of pieces that hold n bytes from an offset on.
func Slice(out, pieces [][]byte, offset, n uint64) [][]byte {
	for _, p := range pieces {
		if n == 0 {
			break
		}
		if offset >= uint64(len(p)) {
			offset -= uint64(len(p))
			continue
		}
		take := min(n, uint64(len(p))-offset)
		out = append(out, p[offset:offset+take])
		offset, n = 0, n-take
	}
	return out
}
