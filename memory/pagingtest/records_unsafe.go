package pagingtest

import (
	"fmt"
	"sync"
	"unsafe"

	"ringo/memory"
)

// Records is a memory.PageAllocator of small frames on the heap, where the race detector sees them. It
// overwrites a frame that is freed, and never uses it again.
type Records struct {
	mu      sync.Mutex // guards what follows
	frames  map[memory.HPA]*[pageSize / 8]uint64
	last    memory.HPA
	limited bool
	limit   int
}

// SetLimit sets how many frames may be out. At first there is no limit.
func (r *Records) SetLimit(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.limited, r.limit = true, n
}

// Len is the number of frames that are out.
func (r *Records) Len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.frames)
}

// Alloc implements memory.PageAllocator.
func (r *Records) Alloc(s memory.PageSize) (memory.HPA, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s != memory.Page4K || r.limited && len(r.frames) >= r.limit {
		return 0, memory.ErrNoFrames
	}
	if r.frames == nil {
		r.frames = map[memory.HPA]*[pageSize / 8]uint64{}
	}
	r.last += memory.HPA(s)
	r.frames[r.last] = new([pageSize / 8]uint64)
	return r.last, nil
}

// Split implements memory.PageAllocator. There are no large frames.
func (r *Records) Split(memory.HPA) bool { return false }

// poison reads as the record of a Present page in a frame that no arena has.
const poison = 1<<63 | uint64(memory.Present)

// Free implements memory.PageAllocator.
func (r *Records) Free(h memory.HPA, _ memory.PageSize) {
	r.mu.Lock()
	defer r.mu.Unlock()
	frame := r.held(h)
	for i := range frame {
		frame[i] = poison
	}
	delete(r.frames, h)
}

// Pointer implements memory.PageAllocator for the start of a frame.
func (r *Records) Pointer(h memory.HPA) unsafe.Pointer {
	r.mu.Lock()
	defer r.mu.Unlock()
	return unsafe.Pointer(r.held(h))
}

func (r *Records) held(h memory.HPA) *[pageSize / 8]uint64 {
	if r.frames[h] == nil {
		panic(fmt.Sprintf("no frame of records is at HPA %#x", uint64(h)))
	}
	return r.frames[h]
}
