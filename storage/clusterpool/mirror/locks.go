package mirror

import (
	"slices"
	"sync"
)

// rangeLocks gives overlapping ranges their turns in the order in which they were enqueued.
type rangeLocks struct {
	mu      sync.Mutex // protects the fields below, and those of the locks
	queue   []*rangeLock
	waiting int // locks that are not granted
}

type rangeLock struct {
	start, end uint64
	ahead      int           // earlier locks that overlap it
	granted    chan struct{} // nil if it never had to wait
}

func (l *rangeLock) overlaps(o *rangeLock) bool { return l.start < o.end && o.start < l.end }

func (q *rangeLocks) enqueue(offset, length uint64) *rangeLock {
	l := new(rangeLock)
	q.add(l, offset, length)
	return l
}

// add is enqueue for a lock of the caller's.
func (q *rangeLocks) add(l *rangeLock, offset, length uint64) {
	l.start, l.end = offset, offset+length
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, o := range q.queue {
		if l.overlaps(o) {
			l.ahead++
		}
	}
	if q.queue = append(q.queue, l); l.ahead > 0 {
		l.granted = make(chan struct{})
		q.waiting++
	}
}

func (l *rangeLock) wait() {
	if l.granted != nil {
		<-l.granted
	}
}

func (q *rangeLocks) unlock(l *rangeLock) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.queue, l)
	q.queue = slices.Delete(q.queue, i, i+1)
	if q.waiting == 0 {
		return
	}
	for _, o := range q.queue[i:] {
		if !l.overlaps(o) {
			continue
		}
		if o.ahead--; o.ahead == 0 {
			close(o.granted)
			q.waiting--
		}
	}
}

// each calls f with the range of each lock that is held or awaited.
func (q *rangeLocks) each(f func(offset, length uint64)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, l := range q.queue {
		f(l.start, l.end-l.start)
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
