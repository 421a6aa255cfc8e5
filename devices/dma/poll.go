package dma

import "sync/atomic"

// Polled is a queue that a vCPU's thread can poll, so that the driver need not notify it.
type Polled struct {
	// Begin turns the driver's notifications off, or reports that it cannot.
	Begin func() bool
	// Poll serves the queue, and reports whether polling goes on. If not, and always with last, notifications
	// are on again.
	Poll func(last bool) (more bool)
}

// InFlight is offered instead of a queue that is not to be polled, but has requests that an interrupt will complete.
var InFlight = new(Polled)

// PollOffer passes a busy queue from the device that was notified to the vCPU that has done so. It does no harm
// if an offer is lost, or taken by another vCPU.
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
