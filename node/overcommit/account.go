package overcommit

import (
	"sync"
	"sync/atomic"

	"ringo/memory"
)

// account is the memory.FrameSource of one VM: its reservation first, then the pool.
type account struct {
	memory.PageAllocator
	pool     *pool
	space    atomic.Pointer[memory.Space]
	target   atomic.Int64
	starving atomic.Bool // it was refused a frame, and has not been woken since

	mu             sync.Mutex // guards what follows
	used, reserved int64
}

// Alloc implements memory.PageAllocator. A VM beyond its target leaves the last frames to the others,
// and large frames are lent only while there is no shortage.
func (a *account) Alloc(size memory.PageSize) (memory.HPA, error) {
	if size != memory.Page4K {
		return a.alloc(size, a.pool.mark(highPercent))
	}
	var keep int64
	if int64(a.space.Load().Used()) > a.target.Load() {
		keep = a.pool.mark(1)
	}
	h, err := a.alloc(size, keep)
	if err != nil {
		a.pool.await(a)
		if h, err = a.alloc(size, keep); err != nil { // a frame may have come back before await
			a.pool.alarm()
		}
	}
	return h, err
}

// Overdraw implements memory.FrameSource.
func (a *account) Overdraw() (memory.HPA, error) { return a.alloc(memory.Page4K, -emergency) }

func (a *account) alloc(size memory.PageSize, keep int64) (memory.HPA, error) {
	a.mu.Lock()
	n := a.borrowed(a.used+int64(size)) - a.borrowed(a.used)
	ok := n == 0 || a.pool.take(n, keep)
	if ok {
		a.used += int64(size)
	}
	a.mu.Unlock()
	if !ok {
		return 0, memory.ErrNoFrames
	}
	h, err := a.pool.alloc(size)
	if err != nil {
		a.change(-int64(size), 0)
	}
	return h, err
}

// Free implements memory.PageAllocator.
func (a *account) Free(h memory.HPA, size memory.PageSize) {
	a.PageAllocator.Free(h, size)
	a.change(-int64(size), 0)
	a.pool.wake()
}

// Split implements memory.Splitter.
func (a *account) Split(h memory.HPA) bool {
	s, ok := a.PageAllocator.(memory.Splitter)
	return ok && s.Split(h)
}

// change adds to what is used and reserved, and settles with the pool.
func (a *account) change(used, reserved int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.borrowed(a.used)
	a.used, a.reserved = a.used+used, a.reserved+reserved
	a.pool.lent.Add(a.borrowed(a.used) - before)
}

func (a *account) borrowed(used int64) int64 { return max(used-a.reserved, 0) }

// debt is what the VM has of the pool.
func (a *account) debt() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.borrowed(a.used)
}
