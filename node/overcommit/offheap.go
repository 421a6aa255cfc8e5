package overcommit

import (
	"sync"
	"sync/atomic"

	"ringo/memory"
	"ringo/node/admission"
)

// OffHeap counts the host memory that dynamic VMs keep in frames: page records, and the seals of swapped
// pages. It is part of their overhead, so admission control must count it as live, and the collector
// must not let garbage take the same bytes.
type OffHeap struct {
	admission.Runtime
	bytes atomic.Int64

	mu      sync.Mutex // guards what follows
	limit   uint64     // for the heap and these frames together
	applied uint64     // what the runtime was given last
}

// Wrap returns r with the frames counted in; nil if r is.
func (o *OffHeap) Wrap(r admission.Runtime) admission.Runtime {
	o.Runtime = r
	if r == nil {
		return nil
	}
	return o
}

// Live implements admission.Runtime.
func (o *OffHeap) Live() (bytes, cycle uint64) {
	bytes, cycle = o.Runtime.Live()
	return bytes + uint64(o.bytes.Load()), cycle
}

// SetLimit implements admission.Runtime.
func (o *OffHeap) SetLimit(n uint64) {
	o.mu.Lock()
	o.limit = n
	o.mu.Unlock()
	o.follow()
}

// offHeapStep is the unit in which the frames lower the runtime's limit.
const offHeapStep = 4 << 20

// follow leaves the heap what the frames do not take of the limit.
func (o *OffHeap) follow() {
	o.mu.Lock()
	defer o.mu.Unlock()
	frames := uint64(o.bytes.Load()) &^ (offHeapStep - 1)
	if n := o.limit - min(o.limit, frames); o.Runtime != nil && n != o.applied {
		o.applied = n
		o.Runtime.SetLimit(n)
	}
}

// recordFrames are the frames that an OffHeap counts. Like the heap, they may use what guests leave free.
type recordFrames struct {
	memory.PageAllocator
	count *OffHeap
}

// Alloc implements memory.PageAllocator.
func (f recordFrames) Alloc(size memory.PageSize) (memory.HPA, error) {
	h, err := f.PageAllocator.Alloc(size)
	if err == nil {
		f.count.bytes.Add(int64(size))
	}
	return h, err
}

// Free implements memory.PageAllocator.
func (f recordFrames) Free(h memory.HPA, size memory.PageSize) {
	f.PageAllocator.Free(h, size)
	f.count.bytes.Add(-int64(size))
}
