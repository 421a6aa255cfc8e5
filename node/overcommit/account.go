package overcommit

import (
	"math"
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
	// firm is the part of reserved that the pool has given back. The rest was added while the VM ran,
	// and other VMs may still hold its frames.
	firm int64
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

// Adopt implements memory.Adopter. The frames exist already, so the pool cannot refuse them.
func (a *account) Adopt(bytes uint64) { a.charge(int64(bytes), math.MinInt64/2) }

// charge counts frames of a size, if the pool keeps so many bytes besides.
func (a *account) charge(size, keep int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := a.borrowed(a.used+size) - a.borrowed(a.used)
	ok := (a.claim(a.used+size) || keep < 0) && (n == 0 || a.pool.take(n, keep))
	if ok {
		a.used += size
	}
	return ok
}

func (a *account) alloc(size memory.PageSize, keep int64) (memory.HPA, error) {
	if !a.charge(int64(size), keep) {
		return 0, memory.ErrNoFrames
	}
	h, err := a.pool.alloc(size)
	if err != nil {
		a.give(size)
	}
	return h, err
}

// Free implements memory.PageAllocator.
func (a *account) Free(h memory.HPA, size memory.PageSize) {
	a.PageAllocator.Free(h, size)
	a.give(size)
	a.pool.wake()
}

func (a *account) give(size memory.PageSize) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.set(a.used-int64(size), a.reserved)
}

// reserve sets the reservation. The first is firm at once, since the VM's start waits for it.
func (a *account) reserve(n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.reserved == 0 || n < a.firm {
		a.firm = n
	}
	a.set(a.used, n)
	a.claim(a.used)
	a.claim(n)
}

// settle makes all of the reservation firm, if the pool can spare it.
func (a *account) settle() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.claim(a.reserved)
}

// claim makes the reservation firm for so many bytes in use; false if they are still lent. mu is held.
func (a *account) claim(used int64) bool {
	n := min(used, a.reserved) - a.firm
	if n > 0 && !a.pool.cede(n) {
		return false
	}
	a.firm += max(n, 0)
	return true
}

// set changes what is used and reserved, and with them what the pool has lent. mu is held.
func (a *account) set(used, reserved int64) {
	before := a.borrowed(a.used)
	a.used, a.reserved = used, reserved
	a.pool.lent.Add(a.borrowed(a.used) - before)
}

func (a *account) borrowed(used int64) int64 { return max(used-a.reserved, 0) }

// debt is what the VM has of the pool.
func (a *account) debt() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.borrowed(a.used)
}
