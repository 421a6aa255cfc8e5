package mirror

import (
	"sync"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// flushCounter knows whether the legs have unflushed writes, so that an idle mirror sends no flushes.
type flushCounter struct {
	written   atomic.Uint64 // counts the writes without FUA that the legs have answered
	flushed   atomic.Uint64 // how many of them are stable
	uncounted atomic.Bool   // there may be others, from before Track
}

func (c *flushCounter) needed() bool {
	return c.uncounted.Load() || c.flushed.Load() < c.written.Load()
}

// succeeded notes that the legs have answered a flush, which was sent after so many writes.
func (c *flushCounter) succeeded(written uint64) {
	for {
		last := c.flushed.Load()
		if last >= written || c.flushed.CompareAndSwap(last, written) {
			return
		}
	}
}

// Flush makes the writes that a tracking mirror has sent stable on all attached legs. A leg that fails is dropped.
//
// Unlike a write, a flush holds no resync up. So all its legs may be replaced while it is in flight, and it is repeated
// if it has failed on legs that have changed meanwhile.
func (m *Mirror) Flush() error {
	for m.flushes.needed() {
		written, legs := m.flushes.written.Load(), m.legs.Load()
		err := m.writeAll(block.Request{Op: block.Flush}, dataOf, nil)
		if err == nil {
			m.flushes.succeeded(written)
		}
		if err == nil || m.legs.Load() == legs {
			return err
		}
	}
	return nil
}

// FlushLegs is Flush for any mirror. One that does not track cannot know what is unflushed, and flushes in any case.
func (m *Mirror) FlushLegs() error {
	if m.tracking.Load() {
		return m.Flush()
	}
	return m.writeAll(block.Request{Op: block.Flush}, dataOf, nil)
}

// userFlush is Flush for a request. It needs no goroutine unless a leg fails.
type userFlush struct {
	job     *job
	written uint64
	to      *legs
	legs    legWrites
}

var userFlushes = sync.Pool{New: func() any { return new(userFlush) }}

func (j *job) flush() {
	m := j.mirror
	f := userFlushes.Get().(*userFlush)
	f.job = j
	f.written = m.flushes.written.Load()
	f.to = m.legs.Load()
	f.legs.done, f.legs.queue = f, j.queue
	f.legs.send(m, f.to.all, block.Request{Op: block.Flush, Priority: j.priority}, dataOf, nil)
}

// legsAnswered implements legWaiter.
func (f *userFlush) legsAnswered(b *burst.Burst) {
	if f.legs.succeeded() {
		f.end(nil, b)
		return
	}
	go func() {
		m := f.job.mirror
		err := m.settle(&f.legs)
		if err != nil && m.legs.Load() != f.to {
			err = m.Flush()
		}
		f.end(err, nil)
	}()
}

func (f *userFlush) end(err error, b *burst.Burst) {
	j := f.job
	if err == nil {
		j.mirror.flushes.succeeded(f.written)
	}
	*f = userFlush{}
	userFlushes.Put(f)
	j.end(err, b)
}
