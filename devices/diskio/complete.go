package diskio

import (
	"math/rand/v2"
	"slices"

	"ringo/devices/diskerror"
	"ringo/memory"
	"ringo/storage/block"
	"ringo/storage/burst"
)

// sampleEvery is how many completions one that is timed stands for, on average.
const sampleEvery = 32

// completer is a Queue as its disk sees it.
type completer Queue

// Guarded implements block.Guard.
func (k *completer) Guarded(f func()) {
	defer k.engine.Guard()
	f()
}

// Complete is called by the disk, on any thread.
func (k *completer) Complete(r *block.Request, more bool) {
	q := (*Queue)(k)
	defer q.engine.Guard()
	if q.skip.Add(-1) > 0 {
		q.complete(q.commands[r.Tag], more)
		return
	}
	q.skip.Store(1 + rand.Int32N(2*sampleEvery-1)) // so that a guest cannot tell which one is next
	meter := q.engine.host.Meter
	start := meter.Now()
	if inTurn := q.complete(q.commands[r.Tag], more); !inTurn { // the thread of a turn is charged anyway
		meter.Charge(start, sampleEvery)
	}
}

// CompleteIn implements burst.Completer.
func (k *completer) CompleteIn(r *block.Request, b *burst.Burst) {
	if b != nil {
		b.Defer(k)
	}
	k.Complete(r, b != nil)
}

// Signal implements burst.Signaler.
func (k *completer) Signal() {
	q := (*Queue)(k)
	defer q.engine.Guard()
	q.mu.Lock()
	defer q.mu.Unlock()
	// The last request has posted all, and the device may be stopped by now.
	if !q.inTurn && q.flying.Load() != 0 {
		defer q.engine.host.Meter.Charge(q.engine.host.Meter.Now(), 1)
		q.post()
		q.unblock()
	}
}

func (q *Queue) complete(c *Command, more bool) (inTurn bool) {
	q.mu.Lock()
	defer q.land()
	c.unpin()
	c.flying = false
	c.Backend.Completed(&c.Request)
	if c.held && c.Err == nil {
		c.held = false
		c.Backend.Released()
	}
	switch {
	case c.stale:
		c.stale, q.stale, q.freed = false, q.stale-1, append(q.freed, c)
	case c.Err != nil:
		q.fail(c)
	case c.Step != 0:
		c.Progress, c.Cursor, q.again = c.Progress+c.Step, c.NextCursor, append(q.again, c)
		q.Later()
	default:
		q.done = append(q.done, c)
	}
	// Where this is the last request, no other follows, whatever more says.
	if !q.inTurn && (!more || q.flying.Load() == 1) {
		q.post()
		q.unblock()
	}
	return q.inTurn
}

// land ends a completion, also one that has panicked, and releases mu.
func (q *Queue) land() {
	last := q.flying.Add(-1) == 0
	q.former = nil
	q.mu.Unlock()
	if last && !q.engine.running.Load() {
		select {
		case q.engine.landed <- struct{}{}:
		default:
		}
	}
}

// fail keeps a failed command for another try, or finishes it with its error. mu is held.
func (q *Queue) fail(c *Command) {
	switch c.Backend.Judge(c.Err) {
	case diskerror.Hold:
		c.held = true
		q.keep(c, diskerror.RetryEvery)
	case diskerror.Repeat:
		q.keep(c, diskerror.RetryEvery)
	default:
		c.held = false
		c.Failure, q.done = FailureOf(c.Err), append(q.done, c)
	}
}

// post offers the finished commands to the Model. mu is held.
func (q *Queue) post() {
	if len(q.done) == 0 || q.engine.broken.Load() {
		return
	}
	n := q.model.Post(&q.writer, q.done)
	q.freed = append(q.freed, q.done[:n]...)
	q.done = slices.Delete(q.done, 0, n)
	if q.writer.missed {
		q.Later()
	}
}

// unblock schedules the turn that has waited for the end of a command. mu is held.
func (q *Queue) unblock() {
	if q.blocked {
		q.blocked = false
		q.Later()
	}
}

// Writer writes to guest memory that is present.
type Writer struct {
	space  *memory.Space
	recent *memory.Recent
	missed bool
	page   memory.GPA
}

// Write writes p, which lies in one page and has 4 bytes or more. The guest sees its last 4 bytes
// after all others. False says that nothing was written.
func (w *Writer) Write(p []byte, a memory.GPA) bool {
	n := len(p) - 4
	section := w.space.Enter()
	ok := (n == 0 || w.recent.Poke(p[:n], a)) && w.recent.Poke(p[n:], a+memory.GPA(n))
	w.space.Leave(section)
	if !ok {
		w.missed, w.page = true, a
	}
	return ok
}

// Copy writes bytes that may lie in several pages. False says that only some were written.
func (w *Writer) Copy(p []byte, a memory.GPA) bool {
	const page = memory.GPA(memory.Page4K)
	for len(p) > 0 {
		n := min(len(p), int(page-a%page))
		if !w.recent.TryWrite(p[:n], a) {
			w.missed, w.page = true, a
			return false
		}
		p, a = p[n:], a+memory.GPA(n)
	}
	return true
}

// Read reads bytes that lie in one page, such as an index that the driver writes. False says that the page is absent.
func (w *Writer) Read(p []byte, a memory.GPA) bool {
	ok := w.recent.TryRead(p, a)
	if !ok {
		w.missed, w.page = true, a
	}
	return ok
}
