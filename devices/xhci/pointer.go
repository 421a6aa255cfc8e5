package xhci

import (
	"sync"
	"sync/atomic"
)

// pointer takes reports without the controller's lock, whose holder may wait for guest memory.
type pointer struct {
	polled atomic.Bool // a driver read the tablet when that lock was last released

	mu      sync.Mutex // guards pending
	pending tablet
}

// Point queues a position, each coordinate from 0 to Extent, the buttons and steps of the wheel.
// It reports whether a driver reads the tablet; if not, nothing is queued. Any goroutine may call it
// at any time: reports reach the guest by a timer, and so not while it is paused.
func (c *Controller) Point(x, y uint16, buttons uint8, wheel int8) bool {
	p := &c.pointer
	if !p.polled.Load() || !c.function.Master() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending.queue(report{buttons & 7, min(x, Extent), min(y, Extent), wheel})
	c.timer.Reset(0)
	return true
}

// lock takes the controller's lock, and gives the tablet the pending reports.
func (c *Controller) lock() {
	c.mu.Lock()
	p := &c.pointer
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.pending.reports {
		c.tablet.queue(r)
		p.pending.last = r
	}
	p.pending.reports = p.pending.reports[:0]
}

func (c *Controller) unlock() {
	c.pointer.polled.Store(c.polling() != 0)
	c.mu.Unlock()
}
