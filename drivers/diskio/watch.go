package diskio

import (
	"time"

	"ringo/storage/block"
)

// The watch looks at the commands that are under way, every second while there are
// some. Its ticks are their age.
const (
	watchEvery = time.Second
	// abortTicks is how long an abort may take before the device is reset.
	abortTicks = 30
)

// timeout returns the age at which an operation's command is aborted. Linux's sd uses the same values.
func (o *operation) timeout() uint32 {
	switch {
	case o.r.Op == block.WriteZeroes:
		return 120
	case o.r.Op == block.Flush, o.r.FUA: // a flush may stand in for FUA
		return 60
	}
	return 30
}

// observe makes sure that the watch looks in a second.
func (c *Controller) observe() {
	if !c.watched.Load() && c.watched.CompareAndSwap(false, true) {
		c.watch.Reset(watchEvery)
	}
}

// look ends what the device does not: first by abort, then by a reset. A device that
// has gone ends everything.
func (c *Controller) look() {
	c.tick.Add(1)
	if c.endIfGone() {
		return
	}
	c.resetting.Lock() // a device that is being reset looks like one that has failed
	var err error
	if c.inUse() && !c.dead.Load() {
		if c.dev.Failed() || c.mem.Strayed() || c.late() {
			err = c.reset(true)
		} else if c.owes() {
			err = c.reset(false)
		}
	}
	c.resetting.Unlock()
	if err != nil {
		return
	}
	c.watched.Store(false)
	if c.inUse() {
		c.observe()
	}
}

func (c *Controller) inUse() bool {
	for _, q := range c.queues {
		q.mu.Lock()
		busy := len(q.free) < len(q.slots) || q.waiting != nil
		q.mu.Unlock()
		if busy {
			return true
		}
	}
	return false
}

// late has old commands aborted, and says whether only a reset is left.
func (c *Controller) late() bool {
	due := false
	for _, q := range c.queues {
		abort, reset := q.late(c.tick.Load())
		if reset {
			return true
		}
		due = due || abort
	}
	return due && c.abortDue() != nil
}

// late marks the commands that are to be aborted, or says that one is still there
// after that.
func (q *queue) late(now uint32) (abort, reset bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.slots {
		s := &q.slots[i]
		if s.op == nil {
			continue
		}
		age, timeout := now-s.born, s.op.timeout()
		reset = reset || age >= timeout+abortTicks
		if age >= timeout && !s.aborted {
			s.aborted, s.abortDue, abort = true, true, true
		}
	}
	return abort, reset
}
