package overcommit

import (
	"sync"
	"sync/atomic"

	"ringo/memory"
)

const (
	// Reclaim starts when less than lowPercent of the pool is free, and stops at highPercent. Pools
	// beyond markBase keep no more free than one of that size.
	lowPercent, highPercent = 4, 6
	markBase                = 64 << 30
	// emergency is what the pool may be overdrawn by to pause a VM. The reserve of the heap covers it.
	emergency = 4 << 20
	// heapFloor is the physical memory that guests leave the heap, whatever the accounts say.
	heapFloor = 12 << 20
)

// pool lends frames that nobody has reserved.
type pool struct {
	frames   memory.PageAllocator
	physical func() uint64 // free memory of the machine; may be nil
	lent     *atomic.Int64
	// capacity is what may be lent. ceiling is what is lent at most: it follows a capacity that has
	// fallen only as memory is reclaimed, so that the start of a large VM does not stall the others.
	capacity, ceiling atomic.Int64
	short             chan struct{} // wakes the reclaimer

	waiting atomic.Bool // waiters is not empty
	mu      sync.Mutex  // guards waiters, and serializes changes of the ceiling
	waiters []*account
}

func (p *pool) mark(percent int64) int64 { return min(p.capacity.Load(), markBase) / 100 * percent }

// free is negative while more is lent than may be.
func (p *pool) free() int64 {
	free := p.capacity.Load() - p.lent.Load()
	if p.physical != nil {
		free = min(free, int64(p.physical())-heapFloor)
	}
	return free
}

// resize sets the capacity. When that falls below what is lent, no more is lent until some is repaid.
func (p *pool) resize(capacity int64) {
	p.mu.Lock()
	ceiling := p.ceiling.Load()
	if capacity < p.capacity.Swap(capacity) {
		ceiling = min(ceiling, p.lent.Load())
	}
	p.setCeiling(ceiling)
	p.mu.Unlock()
	p.wake()
	if p.free() < p.mark(lowPercent) {
		p.alarm()
	}
}

// repay notes what the reclaimer has just freed. Half of it may be lent again.
func (p *pool) repay(n int64) {
	p.mu.Lock()
	p.setCeiling(p.ceiling.Load() - n/2)
	p.mu.Unlock()
	p.wake()
}

// setCeiling leaves it above the capacity only while more than that is lent. mu is held.
func (p *pool) setCeiling(ceiling int64) {
	capacity, lent := p.capacity.Load(), p.lent.Load()
	if lent <= capacity {
		ceiling = capacity
	}
	p.ceiling.Store(max(capacity, min(ceiling, lent+p.mark(highPercent))))
}

// cede lowers the ceiling by n bytes for a reservation that has grown; false if they are still lent.
func (p *pool) cede(n int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.ceiling.Load()
	ceiling := max(p.capacity.Load(), old-n)
	p.ceiling.Store(ceiling)
	if p.lent.Load() > ceiling { // in this order, for a take at the same time
		p.ceiling.Store(old)
		return false
	}
	return true
}

// owed is what is or may be lent beyond the capacity.
func (p *pool) owed() int64 { return max(p.ceiling.Load(), p.lent.Load()) - p.capacity.Load() }

// take lends n bytes, if keep stay free.
func (p *pool) take(n, keep int64) bool {
	lent := p.lent.Add(n)
	ok := lent+keep <= p.ceiling.Load()
	if !ok {
		lent = p.lent.Add(-n)
	}
	if p.capacity.Load()-lent < p.mark(lowPercent) {
		p.alarm()
	}
	return ok
}

// alloc takes a frame of the machine, unless the heap may need it.
func (p *pool) alloc(size memory.PageSize) (memory.HPA, error) {
	if p.physical != nil && p.physical() < heapFloor+uint64(size) {
		return 0, memory.ErrNoFrames
	}
	return p.frames.Alloc(size)
}

func (p *pool) alarm() {
	select {
	case p.short <- struct{}{}:
	default:
	}
}

// await has an account woken when frames come back.
func (p *pool) await(a *account) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !a.starving.Swap(true) {
		p.waiters = append(p.waiters, a)
		p.waiting.Store(true)
	}
}

func (p *pool) wake() {
	if !p.waiting.Load() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.waiters {
		a.starving.Store(false)
		a.space.Load().Wake()
	}
	clear(p.waiters)
	p.waiters = p.waiters[:0]
	p.waiting.Store(false)
}

// storeFrames are the frames of the compressed pages. They may overdraw the pool, since each frees more.
type storeFrames struct {
	memory.PageAllocator
	*pool
}

// Alloc implements memory.PageAllocator.
func (f storeFrames) Alloc(size memory.PageSize) (memory.HPA, error) {
	h, err := f.frames.Alloc(size)
	if err == nil {
		f.lent.Add(int64(size))
	}
	return h, err
}

// Free implements memory.PageAllocator.
func (f storeFrames) Free(h memory.HPA, size memory.PageSize) {
	f.frames.Free(h, size)
	f.lent.Add(-int64(size))
	f.wake()
}
