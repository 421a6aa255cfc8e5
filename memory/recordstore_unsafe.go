package memory

import "unsafe"

// cellsAt and slabAt are valid until the frame is freed.
func cellsAt(a PageAllocator, h HPA) *[entryCount]cell { return (*[entryCount]cell)(a.Pointer(h)) }
func slabAt(a PageAllocator, h HPA) *slab              { return (*slab)(a.Pointer(h)) }

// unscannedChunks makes chunks that the garbage collector does not look into. They must never
// point to the heap.
func unscannedChunks(n uint64) []chunk {
	words := make([][chunkBytes / 8]uint64, n)
	return unsafe.Slice((*chunk)(unsafe.Pointer(&words[0])), n)
}

const pagingBytes = uint64(unsafe.Sizeof(paging{}))

var (
	_ [chunkBytes]byte = [unsafe.Sizeof(chunk{})]byte{}
	_ [uintptr(Page4K) - unsafe.Sizeof(slab{})]byte
)
