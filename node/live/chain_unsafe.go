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

// bytesOfPages is a list of frames as a record has it: the machine is little-endian.
func bytesOfPages(p *memory.PageFrames) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(p)), unsafe.Sizeof(*p))
}
