package lun

import (
	"errors"
	"fmt"
	"sync"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// maxParts is how many parts of one request are in flight at most.
const maxParts = 64

// A task carries out one request. A request that is longer than the server takes at once has several parts, which are
// sent together. The task ends when none of them is in flight.
type task struct {
	registry *Registry
	link     *link
	writer   *writer // nil for a read
	epoch    uint64  // of the writer's cache, when the request was submitted
	request  *block.Request

	mu     sync.Mutex // protects the fields below
	taken  uint64     // bytes from the request's start that parts have taken
	parts  int        // in flight
	effect bool       // the server has carried out a compound
	err    error
	outage error // with which the connection ends
}

var tasks = sync.Pool{New: func() any { return new(task) }}

// Submit implements block.Disk.
func (r *Registry) Submit(_ int, batch []*block.Request) {
	l := r.link.Load()
	info, w := l.info.Load(), l.registered()
	for _, q := range batch {
		switch err := info.Check(q); {
		case r.closed.Load():
			q.Finish(block.ErrGone, false)
		case err != nil:
			q.Finish(err, false)
		case q.Op != block.Read && w == nil:
			q.Finish(block.ErrNotSent, false)
		case q.Op != block.Flush && q.Length == 0, q.Op == block.Discard && (!info.Discard || l.keepsBlocks.Load()):
			q.Finish(nil, false)
		default:
			r.start(l, w, q)
		}
	}
}

func (r *Registry) start(l *link, w *writer, q *block.Request) {
	t := tasks.Get().(*task)
	t.registry, t.link, t.request = r, l, q
	if q.Op != block.Read {
		t.writer, t.epoch = w, w.cache.currentEpoch()
	}
	l.flying.Add(1)
	size, count := q.Length, uint64(1)
	if q.Op != block.Flush && q.Op != block.Discard {
		size = l.transfer
		count = min((q.Length+size-1)/size, maxParts)
	}
	length := min(count*size, q.Length)
	t.parts, t.taken = int(count), length
	for i := range count { // t may be reused as soon as the last part is sent
		p := parts.Get().(*part)
		p.task = t
		p.begin(i*size, min((i+1)*size, length))
	}
}

// partEnded notes the result of a part. It gives the part the next range of the request, if there is one.
func (t *task) partEnded(p *part, err error, b *burst.Burst) {
	t.mu.Lock()
	t.effect = t.effect || p.effect
	if severity(err) > severity(t.err) {
		t.err = err
	}
	if from := t.taken; t.err == nil && from < t.request.Length {
		to := min(from+t.link.transfer, t.request.Length)
		t.taken = to
		t.mu.Unlock()
		p.begin(from, to)
		return
	}
	t.parts--
	last := t.parts == 0
	t.mu.Unlock()
	p.free()
	if last {
		t.finish(b)
	}
}

// noteOutage has the connection end with the task. Until then the other parts get their answers, which spares a fence.
func (t *task) noteOutage(why error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outage = why
}

// severity ranks the results of parts. A write that may still land must be reported before all else, and a lost route
// before an error that would reach the guest.
func severity(err error) int {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, block.ErrUnanswered):
		return 4
	case errors.Is(err, block.ErrFenced):
		return 3
	case errors.Is(err, block.ErrNotSent):
		return 2
	}
	return 1
}

func (t *task) finish(b *burst.Burst) {
	q, l, err := t.request, t.link, t.err
	if err != nil && t.effect && errors.Is(err, block.ErrNotSent) { // that would promise no effect at all
		err = fmt.Errorf("%w: %v", block.ErrUnanswered, err)
	}
	if t.outage != nil {
		l.Conn.Fail(t.outage)
	}
	*t = task{}
	tasks.Put(t)
	l.flying.Add(-1)
	b.Finish(q, err)
}
