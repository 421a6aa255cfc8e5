package dma

import "sync/atomic"

// Polled is a queue that a vCPU's thread can poll, so that the driver need not notify it.
type Polled struct {
	// Begin turns the driver's notifications off, and reports whether it could.
	Begin func() bool
	// Poll serves the queue, and reports whether polling continues. If it does not, notifications are on again. last
	// ends the polling in any case.
	Poll func(last bool) (more bool)
}

// InFlight is offered instead of a queue that should not be polled, but has requests in flight. It tells the vCPU that
// an interrupt is coming.
var InFlight = new(Polled)

// A PollOffer passes a busy queue from the notified device to the vCPU that has notified it. It does no harm if an
// offer is lost, or taken by another vCPU.
type PollOffer struct{ queue atomic.Pointer[Polled] }

// Make offers a queue.
func (o *PollOffer) Make(q *Polled) { o.queue.Store(q) }

// Take returns the queue on offer, or nil.
func (o *PollOffer) Take() *Polled {
	if o.queue.Load() == nil {
		return nil
	}
	return o.queue.Swap(nil)
}
