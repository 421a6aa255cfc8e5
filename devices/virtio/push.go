package virtio

import (
	"slices"

	"ringo/memory"
)

// Push returns a chain to the driver, with the number of bytes that were written into it. With more set
// another Push follows at once, and the driver hears of both together.
func (q *Queue) Push(c *Chain, written uint32, more bool) {
	c.written, c.tailed = written, false
	q.push(c, more)
}

// PushStatus writes a status into the last byte of a chain, and pushes the chain.
func (q *Queue) PushStatus(c *Chain, status uint8, written uint32, more bool) {
	c.SetStatus(status, written)
	q.push(c, more)
}

// SetStatus sets the result that PushBatch returns to the driver.
func (c *Chain) SetStatus(status uint8, written uint32) {
	c.written, c.tail, c.tailed = written, status, true
}

// SetWritten sets the result that PushBatch returns to the driver, for a chain that does not end with a status.
func (c *Chain) SetWritten(written uint32) { c.written, c.tailed = written, false }

// PushBatch pushes several chains whose result is set. The driver gets one notification for them and for any chains
// that were pushed with more.
func (q *Queue) PushBatch(chains []*Chain) { q.tell(q.addDone(chains)) }

func (q *Queue) addDone(chains []*Chain) flushed {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.done = append(q.done, chains...)
	return q.flush()
}

func (q *Queue) push(c *Chain, more bool) { q.tell(q.addOneDone(c, more)) }

func (q *Queue) addOneDone(c *Chain, more bool) flushed {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.done = append(q.done, c)
	// Where this is the last chain, no other follows, whatever more says.
	if more && int(q.busy.Load()) > len(q.done) {
		return flushed{}
	}
	return q.flush()
}

// flushed is what a flush leaves to do once mu is free.
type flushed struct {
	chains           int
	interrupt, later bool
}

// tell ends a flush.
func (q *Queue) tell(f flushed) {
	if f.interrupt {
		q.device.interrupt(int(q.vector.Load()))
	}
	if f.chains != 0 {
		q.release(f.chains)
	}
	if f.later {
		q.Later()
		q.device.wake()
	}
}

// flush shows the driver all completed chains and frees them, unless Gather holds them back. mu is held. Any thread
// may get here, so it neither waits nor faults: what lacks a frame is left to finishLate.
func (q *Queue) flush() flushed {
	if q.quiet || len(q.done) == 0 {
		return flushed{}
	}
	var f flushed
	if q.live && !q.device.broken.Load() {
		section, ok := q.out.TryOpen()
		if !ok {
			return flushed{later: true} // all stay, in their order
		}
		f.interrupt = q.write(section)
		if q.lazy.on {
			q.lazy.on = false
			f.interrupt = q.owe(f.interrupt)
		}
	}
	freed := q.freed
	for _, c := range q.done {
		c.next, freed = freed, c
	}
	q.freed = freed
	f.chains, q.done = len(q.done), q.done[:0]
	q.returned += f.chains
	f.later, q.starved = q.starved || len(q.late) != 0, false
	return f
}

// write puts the chains into the ring, shows them to the driver and leaves the Section. It
// reports whether the driver wants an interrupt. Chains without a frame for their status move
// from done to late.
func (q *Queue) write(section memory.Section) (interrupt bool) {
	defer q.device.host.Memory.Leave(section)
	late := len(q.late)
	far := q.far
	far.Refresh()
	for _, c := range q.done {
		if !c.tailed || len(c.In) == 0 {
			continue
		}
		b := &c.In[len(c.In)-1]
		a := b.GPA + memory.GPA(b.Len-1)
		if status := far.CachedByte(a); status != nil && b.Len != 0 {
			*status = c.tail
			far.Mark(a)
		} else if b.Len == 0 || !far.Poke([]byte{c.tail}, a) {
			q.late = append(q.late, c)
		}
	}
	if len(q.late) != late {
		q.done = slices.DeleteFunc(q.done, func(c *Chain) bool { return slices.Contains(q.late[late:], c) })
	}
	return q.ring.publish(q.out, q.done)
}

// finishLate pushes the chains that flush had to leave. The caller works for this guest alone.
func (q *Queue) finishLate() {
	late, rings, waits := q.takeLate()
	if waits {
		var pins memory.Pins
		if err := rings.Pin(&pins); err != nil {
			q.fail(err)
		}
		q.PushBatch(nil)
		pins.Release()
	}
	for _, c := range late {
		c.finish()
	}
}

// takeLate also returns the rings, and whether completed chains wait for their frames.
func (q *Queue) takeLate() (late []*Chain, rings *memory.Windows, waits bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	late, q.late = q.late, nil
	return late, q.out, len(q.done) != 0 && !q.quiet
}

// finish writes the status by the slow path, and pushes the chain.
func (c *Chain) finish() {
	c.tailed = false
	if n := Len(c.In); n != 0 && !c.queue.device.broken.Load() {
		if err := c.WriteAt([]byte{c.tail}, n-1); err != nil {
			c.Fail(err)
		}
	}
	c.queue.push(c, false)
}

// Gather has what is pushed from now on wait for Show, so that the driver hears
// of all together: for a Model that hands on a batch, parts of which may be done
// at once. The caller is between Begin and End.
func (q *Queue) Gather() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.quiet = true
}

// Show ends Gather.
func (q *Queue) Show() { q.tell(q.endGather()) }

func (q *Queue) endGather() flushed {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.quiet = false
	return q.flush()
}

// Keep puts a chain aside, unfinished, until Replay. It is saved with the
// device.
func (q *Queue) Keep(c *Chain) {
	q.tell(q.addKept(c))
	q.release(1)
}

func (q *Queue) addKept(c *Chain) flushed {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.live {
		q.kept = append(q.kept, c)
		q.waiting.Add(1)
	} else {
		c.next, q.freed = q.freed, c
	}
	return q.flush() // this may have been the one that the last Push said would follow
}

// Requeue keeps a chain that needs another turn, and schedules that turn.
func (q *Queue) Requeue(c *Chain) {
	q.Keep(c)
	q.ReplayLater()
}

// ReplayLater schedules a deferred turn that calls Replay.
func (q *Queue) ReplayLater() {
	q.requeued.Store(true)
	q.Later()
}

// release counts chains that the Model no longer has.
func (q *Queue) release(n int) {
	if q.busy.Add(-int32(n)) == 0 && q.device.draining.Load() {
		q.device.wake()
	}
}

// Replay has the chains that were kept popped again, before all others, and the
// queue served.
func (q *Queue) Replay() {
	q.collect()
	q.serve()
}

// collect moves the kept chains to the list that Pop serves first.
func (q *Queue) collect() {
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := len(q.kept); i > 0; i-- {
		q.again = append(q.again, q.kept[i-1])
	}
	q.kept = q.kept[:0]
}
