package layer

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"ringo/storage/block"
)

// Buffer is memory for a layer's own copy of a request's data. Its content is undefined at first.
type Buffer struct {
	Bytes  []byte
	shares atomic.Int32 // how many users it has beyond the first
}

// buffers holds the free ones, by the logarithm of their capacity.
var buffers [64]sync.Pool

func bufferClass(n uint64) int { return bits.Len64(max(n, 4096) - 1) }

// BufferSize returns the memory that a buffer of n bytes takes.
func BufferSize(n uint64) uint64 { return 1 << bufferClass(n) }

// NewBuffer returns a buffer of n bytes.
func NewBuffer(n uint64) *Buffer {
	b, ok := buffers[bufferClass(n)].Get().(*Buffer)
	if !ok {
		b = &Buffer{Bytes: make([]byte, BufferSize(n))}
	}
	b.Bytes = b.Bytes[:n]
	return b
}

// Size returns the memory that the buffer takes.
func (b *Buffer) Size() uint64 { return uint64(cap(b.Bytes)) }

// Share adds a user, who calls Free too. Nobody may change the bytes afterwards.
func (b *Buffer) Share() *Buffer {
	b.shares.Add(1)
	return b
}

// Free gives the buffer up. It may be nil.
func (b *Buffer) Free() {
	if b == nil {
		return
	}
	if b.shares.Load() > 0 {
		if b.shares.Add(-1) >= 0 {
			return
		}
		b.shares.Store(0) // the other users have left meanwhile
	}
	buffers[bufferClass(b.Size())].Put(b)
}

// A Lender is the Completer of a write whose data lies in a Buffer that will not change. A disk that needs the data
// after the write's completion can then do without a copy.
type Lender interface {
	// Lend returns a share of the buffer, or nil.
	Lend() *Buffer
}

// Borrow returns a share of the buffer in which a write's only piece lies, or nil.
func Borrow(r *block.Request) *Buffer {
	if len(r.Pieces) != 1 {
		return nil
	}
	return borrow(r)
}

func borrow(r *block.Request) *Buffer {
	if l, ok := r.Done.(Lender); ok {
		return l.Lend()
	}
	return nil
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
