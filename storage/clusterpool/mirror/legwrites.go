package mirror

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/burst"
	"ringo/storage/layer"
)

// legWrites is a write, a discard or a flush on its way to the legs.
type legWrites struct {
	legs     []*Leg
	queue    int
	requests []legRequest  // for each
	usual    [2]legRequest // the memory of requests, unless there are more legs
	left     atomic.Int32
	done     legWaiter
	buffer   *layer.Buffer // has the data, and will not change; nil if the data lies elsewhere
	cached   *flushCounter // nil unless it is a write without FUA
}

type legRequest struct {
	block.Request
	self [1]*block.Request
}

// legWaiter is told when all legs have answered. It must not block.
type legWaiter interface{ legsAnswered(*burst.Burst) }

// send submits a request to legs, except one that has the data already.
func (w *legWrites) send(m *Mirror, legs []*Leg, r block.Request, disk func(*Leg) block.Disk, except *Leg) {
	w.legs, w.requests = legs, slices.Grow(w.usual[:0], len(legs))[:len(legs)]
	r.Done = w
	if r.Op == block.Write && !r.FUA {
		if ask(m.c.WritesThrough) {
			r.FUA = true
		} else {
			w.cached = &m.flushes
		}
	}
	w.left.Store(1)
	for i, l := range legs {
		own := &w.requests[i]
		if l != except {
			own.Request, own.self[0] = r, &own.Request
			w.left.Add(1)
			disk(l).Submit(w.queue, own.self[:])
		}
	}
	w.Complete(nil, false)
}

// Complete implements block.Completer.
func (w *legWrites) Complete(r *block.Request, _ bool) { w.CompleteIn(r, nil) }

// CompleteIn implements burst.Completer.
func (w *legWrites) CompleteIn(_ *block.Request, b *burst.Burst) {
	if w.left.Add(-1) > 0 {
		return
	}
	if w.cached != nil {
		w.cached.written.Add(1)
	}
	w.done.legsAnswered(b)
}

// Lend implements layer.Lender.
func (w *legWrites) Lend() *layer.Buffer {
	if w.buffer == nil {
		return nil
	}
	return w.buffer.Share()
}

func (w *legWrites) succeeded() bool {
	for i := range w.requests {
		if w.requests[i].Err != nil {
			return false
		}
	}
	return len(w.legs) > 0
}

// settle gives the result of a request. Unless it has failed on all legs, those on which it has are
// dropped: a leg that was being resynced at first may be the only current one by then.
func (m *Mirror) settle(w *legWrites) error {
	errs := make([]error, len(w.legs))
	for i := range errs {
		errs[i] = w.requests[i].Err
	}
	if !slices.Contains(errs, nil) {
		return cmp.Or(errors.Join(errs...), errNoLeg)
	}
	for i, err := range errs {
		if err != nil {
			if err := m.c.Drop(w.legs[i], err); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeAll sends a request to the attached legs, except one, and waits for the result.
func (m *Mirror) writeAll(r block.Request, disk func(*Leg) block.Disk, except *Leg) error {
	return m.writeLent(r, disk, except, nil)
}

// writeLent is writeAll for data in a buffer that the legs may borrow.
func (m *Mirror) writeLent(r block.Request, disk func(*Leg) block.Disk, except *Leg, b *layer.Buffer) error {
	w := awaitedWrites.Get().(*awaitedWrite)
	w.legs.done, w.legs.queue, w.legs.buffer = w, m.firstQueue(), b
	w.legs.send(m, m.legs.Load().all, r, disk, except)
	w.wait()
	var err error
	if !w.legs.succeeded() {
		err = m.settle(&w.legs)
	}
	w.legs = legWrites{}
	awaitedWrites.Put(w)
	return err
}

// writeOne writes to one leg alone.
func (m *Mirror) writeOne(l *Leg, r block.Request, disk func(*Leg) block.Disk) error {
	r.FUA = ask(m.c.WritesThrough)
	defer m.flushes.written.Add(1)
	return block.Do(disk(l), &r)
}

// awaitedWrite is the state of one writeAll.
type awaitedWrite struct {
	legs legWrites

	mu       sync.Mutex // protects answered
	wake     sync.Cond
	answered bool
}

var awaitedWrites = sync.Pool{New: func() any {
	w := new(awaitedWrite)
	w.wake.L = &w.mu
	return w
}}

// legsAnswered implements legWaiter.
func (w *awaitedWrite) legsAnswered(*burst.Burst) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered = true
	w.wake.Signal()
}

func (w *awaitedWrite) wait() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for !w.answered {
		w.wake.Wait()
	}
	w.answered = false
}

func dataOf(l *Leg) block.Disk   { return l.Data }
func bitmapOf(l *Leg) block.Disk { return l.Bitmap }
