package hv

import (
	"sync/atomic"
	"unsafe"

	"ringo/memory"
	"ringo/memory/memorytest"
)

// aliasedFrames has any number of frames of 2 MiB once shared is set: they all have its bytes.
type aliasedFrames struct {
	*memorytest.Arena
	shared memory.HPA
	count  atomic.Uint64
}

const firstAlias = 1 << 38

func (f *aliasedFrames) Alloc(s memory.PageSize) (memory.HPA, error) {
	if s != memory.Page2M || f.shared == 0 {
		return f.Arena.Alloc(s)
	}
	return memory.HPA(firstAlias + f.count.Add(1)<<21), nil
}

func (f *aliasedFrames) Free(a memory.HPA, s memory.PageSize) {
	if a < firstAlias {
		f.Arena.Free(a, s)
	}
}

func (f *aliasedFrames) Pointer(a memory.HPA) unsafe.Pointer {
	if a >= firstAlias {
		a = f.shared + a&(2<<20-1)
	}
	return f.Arena.Pointer(a)
}
