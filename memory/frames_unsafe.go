package memory

import (
	"sync/atomic"
	"unsafe"
)

// bytes are n bytes at h, all in one frame, so that the allocator's pointer is
// good for them. They must not be used after the frame is freed: the caller
// is in a Section or holds a pin.
func (fa *frameAccount) bytes(h HPA, n uint64) []byte {
	return unsafe.Slice((*byte)(fa.alloc.Pointer(h)), n)
}

// word64 and word32 take an aligned address in a present frame.
func (fa *frameAccount) word64(h HPA) *atomic.Uint64 { return (*atomic.Uint64)(fa.alloc.Pointer(h)) }
func (fa *frameAccount) word32(h HPA) *atomic.Uint32 { return (*atomic.Uint32)(fa.alloc.Pointer(h)) }
