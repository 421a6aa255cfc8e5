package mirror

import (
	"iter"
	"math"
	"sync"
)

// A lock of at most lockSpan bytes is in the hash chain of the span in which it starts. Longer ones share
// one more chain.
const lockSpan, lockChains = 64 << 10, 128

// rangeLocks gives overlapping ranges their turns in the order in which they were enqueued.
type rangeLocks struct {
	mu      sync.Mutex // protects the fields below, and the fields of each lock
	chains  [lockChains + 1]*rangeLock
	waiting int // locks that are not granted
}

type rangeLock struct {
	start, end uint64
	next       *rangeLock    // in its chain
	link       **rangeLock   // what points to it there
	ahead      int           // earlier locks that overlap it
	granted    chan struct{} // nil if it never had to wait
}

func (l *rangeLock) long() bool { return l.end-l.start > lockSpan }

func (l *rangeLock) overlaps(o *rangeLock) bool { return l.start < o.end && o.start < l.end }

func (q *rangeLocks) enqueue(offset, length uint64) *rangeLock {
	l := new(rangeLock)
	q.add(l, offset, length)
	return l
}

// add queues a lock that the caller has allocated.
func (q *rangeLocks) add(l *rangeLock, offset, length uint64) {
	l.start, l.end = offset, offset+length
	q.mu.Lock()
	defer q.mu.Unlock()
	for range q.overlapping(l) {
		l.ahead++
	}
	l.link = &q.chains[l.start/lockSpan%lockChains]
	if l.long() {
		l.link = &q.chains[lockChains]
	}
	l.next, *l.link = *l.link, l
	if l.next != nil {
		l.next.link = &l.next
	}
	if l.ahead > 0 {
		l.granted = make(chan struct{})
		q.waiting++
	}
}

// overlapping yields the enqueued locks that overlap l. The caller holds mu.
func (q *rangeLocks) overlapping(l *rangeLock) iter.Seq[*rangeLock] {
	return func(yield func(*rangeLock) bool) {
		first := max(l.start/lockSpan, 1) - 1 // a short lock reaches into the next span at most
		spans := min(l.end/lockSpan+1-first, lockChains)
		for i := range spans + 1 {
			o := q.chains[(first+i)%lockChains]
			if i == spans {
				o = q.chains[lockChains]
			}
			for ; o != nil; o = o.next {
				if l.overlaps(o) && !yield(o) {
					return
				}
			}
		}
	}
}

func (l *rangeLock) wait() {
	if l.granted != nil {
		<-l.granted
	}
}

// unlock releases a lock that was granted, so all that overlap it are later ones.
func (q *rangeLocks) unlock(l *rangeLock) {
	q.mu.Lock()
	defer q.mu.Unlock()
	*l.link = l.next
	if l.next != nil {
		l.next.link = l.link
	}
	if q.waiting == 0 {
		return
	}
	for o := range q.overlapping(l) {
		o.ahead--
		if o.ahead == 0 {
			close(o.granted)
			q.waiting--
		}
	}
}

// awaitFrom waits for all who hold or await a lock from an offset on.
func (q *rangeLocks) awaitFrom(offset uint64) {
	l := q.enqueue(offset, math.MaxInt64-offset)
	l.wait()
	q.unlock(l)
}

// each calls f with the range of each lock that is held or awaited.
func (q *rangeLocks) each(f func(offset, length uint64)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, l := range q.chains {
		for ; l != nil; l = l.next {
			f(l.start, l.end-l.start)
		}
	}
}

// MaxBuffered bounds the copies of data that one mirror has at a time, in bytes.
const MaxBuffered = 4 << 20

// quota counts them.
type quota struct {
	mu    sync.Mutex // protects taken
	freed sync.Cond
	taken uint64
}

func (q *quota) take(n uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.freed.L == nil {
		q.freed.L = &q.mu
	}
	for q.taken+n > MaxBuffered {
		q.freed.Wait()
	}
	q.taken += n
}

func (q *quota) tryTake(n uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.taken+n > MaxBuffered {
		return false
	}
	q.taken += n
	return true
}

func (q *quota) give(n uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.taken -= n
	q.freed.Broadcast()
}
