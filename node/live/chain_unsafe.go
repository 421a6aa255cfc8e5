package live

import (
	"unsafe"

	"ringo/memory"
)

// bytesOf returns the memory of a frame, which stays allocated or kept meanwhile.
func bytesOf(frames memory.PageAllocator, l link) []byte {
	h, size := l.frame()
	return unsafe.Slice((*byte)(frames.Pointer(h)), size)
}
