package zpool

import (
	"unsafe"

	"ringo/memory"
)

// frameBytes is valid until the frame is freed.
func frameBytes(a memory.PageAllocator, f memory.HPA) []byte {
	return unsafe.Slice((*byte)(a.Pointer(f)), pageSize)
}

// headerAt takes the first bytes of an object, which are aligned to classStep.
func headerAt(p []byte) *header { return (*header)(unsafe.Pointer((*[headerSize]byte)(p))) }

var _ [headerSize]byte = [unsafe.Sizeof(header{})]byte{}
