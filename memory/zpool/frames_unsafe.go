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

// perFrame is how many entries of an array a frame holds.
func perFrame[T ~uint32 | ~uint64]() int { return pageSize / int(unsafe.Sizeof(T(0))) }

// entryAt takes an index below perFrame.
func entryAt[T ~uint32 | ~uint64](a memory.PageAllocator, f memory.HPA, i int) *T {
	return (*T)(unsafe.Add(a.Pointer(f), i*int(unsafe.Sizeof(T(0)))))
}
