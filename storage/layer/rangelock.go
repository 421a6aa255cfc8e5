package layer

import (
	"math"
	"slices"
	"sync"
)

// RangeLock gives exclusive use of ranges of numbers. Callers whose ranges overlap get them in the
// order in which they ask. The zero value is ready.
type RangeLock struct {
	mu    sync.Mutex // protects queue
	queue []*Range   // held or wanted, the oldest first
	all   *Range     // of the holder of Lock
}

// Range is a range that is held.
type Range struct {
	first, last uint64
	released    chan struct{}
}

// Acquire waits for the numbers from first to last. It returns nil if cancel is closed before.
func (l *RangeLock) Acquire(first, last uint64, cancel <-chan struct{}) *Range {
	r := &Range{first, last, make(chan struct{})}
	l.mu.Lock()
	l.queue = append(l.queue, r)
	l.mu.Unlock()
	for other := l.before(r); other != nil; other = l.before(r) {
		select {
		case <-other.released:
		case <-cancel:
			l.Release(r)
			return nil
		}
	}
	return r
}

// TryAcquire locks a range if that is possible without waiting. Otherwise it returns nil.
func (l *RangeLock) TryAcquire(first, last uint64) *Range {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.ContainsFunc(l.queue, func(o *Range) bool { return o.first <= last && first <= o.last }) {
		return nil
	}
	l.queue = append(l.queue, &Range{first, last, make(chan struct{})})
	return l.queue[len(l.queue)-1]
}

// before returns the nearest range that overlaps r and is ahead of it.
func (l *RangeLock) before(r *Range) *Range {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, other := range slices.Backward(l.queue[:slices.Index(l.queue, r)]) {
		if other.first <= r.last && r.first <= other.last {
			return other
		}
	}
	return nil
}

// Release ends the use of a range.
func (l *RangeLock) Release(r *Range) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.queue, r)
	l.queue = slices.Delete(l.queue, i, i+1)
	close(r.released)
}

// Busy reports whether n lies in a range that is locked or being waited for.
func (l *RangeLock) Busy(n uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.queue, func(r *Range) bool { return r.first <= n && n <= r.last })
}

// Lock acquires all numbers.
func (l *RangeLock) Lock() { l.all = l.Acquire(0, math.MaxUint64, nil) }

// Unlock ends Lock.
func (l *RangeLock) Unlock() { l.Release(l.all) }
