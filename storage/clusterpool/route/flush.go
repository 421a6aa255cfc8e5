package route

import (
	"ringo/storage/burst"
)

// flushLine lets one flush at a time reach a LUN. Those that come meanwhile share the next.
//
// Flushes must not overlap: one that fails may drop the cache, and the success of the other would then release writes
// that are lost. Sharing also spares a slow disk the flushes of many volumes in a row.
//
// A flush that waits here counts as in flight. queue.mu protects the fields.
type flushLine struct {
	busy    bool
	riders  []*request // share the flush in flight
	waiting []*request
	through transport // of the last one that waits
}

// join reports whether a flush has to wait. Otherwise the caller sends it.
func (l *flushLine) join(w *request, through transport) (waits bool) {
	if !l.busy {
		l.busy = true
		return false
	}
	l.waiting = append(l.waiting, w)
	l.through = through
	return true
}

// advance returns the next flush to send; nil if none waits. It is the latest, so its route is the newest. A rider
// from an older route is repeated, since a change of routes counts as a loss.
func (l *flushLine) advance() (*request, transport) {
	clear(l.riders)
	last := len(l.waiting) - 1
	if last < 0 {
		*l = flushLine{riders: l.riders[:0], waiting: l.waiting}
		return nil, nil
	}
	next := l.waiting[last]
	l.riders, l.waiting = l.waiting[:last], l.riders[:0]
	return next, l.through
}

// flushAnswered ends a flush and its riders, and sends the next. After a failure the riders are repeated, so that
// only one user sees it.
func (q *queue) flushAnswered(w *request, b *burst.Burst) {
	failed := w.Err != nil
	w.land(false, b)
	q.mu.Lock()
	riders := q.flushes.riders
	q.mu.Unlock()
	for _, rider := range riders {
		rider.land(failed, b)
	}
	q.mu.Lock()
	next, through := q.flushes.advance()
	q.mu.Unlock()
	if next != nil {
		through.Submit(0, next.self[:])
	}
}
