package virtio

import "ringo/devices/dma"

// Adaptive polling. A driver with many independent requests notifies for each, and each time its vCPU exits. So
// after a notification that vCPU may turn notifications off and poll the queue, for as long as it runs. That pays
// if a poll finds the work of several notifications. It only delays a driver that waits for each answer, so after
// each attempt that did not pay, twice as many notifications pass before the next.
//
// A vCPU ends its polling before it does anything else in Go, so a paused device has notifications on.

const maxPollBackoff = 1024

// polling is a queue's part of this. Queue.serving guards it.
type polling struct {
	hooks   *dma.Polled // nil unless the queue may be polled
	awaited bool        // the driver may be waiting for the chains
	on      bool
	paid    bool // in this attempt
	taken   int  // chains since the last notification or poll
	batch   int  // chains of the notification that began the attempt
	skip    int  // notifications until the next attempt
	backoff int
}

// AllowPolling is for a queue whose Model takes all chains as soon as they are available.
func (q *Queue) AllowPolling() {
	if q.device.host.PollOffer != nil {
		q.polling.hooks = &dma.Polled{Begin: q.beginPolling, Poll: q.poll}
	}
}

// ReportInFlight is for a queue of requests whose completion a driver waits for.
func (q *Queue) ReportInFlight() { q.polling.awaited = q.device.host.PollOffer != nil }

// notified is serve for a notification of the driver.
func (q *Queue) notified() {
	if !q.Begin() {
		return
	}
	defer q.endServe()
	p := &q.polling
	p.taken = 0
	q.device.model.Serve(q)
	p.skip--
	if p.skip < 0 && p.hooks != nil {
		q.device.host.PollOffer.Make(p.hooks)
	} else if q.busy.Load() != 0 && p.awaited {
		q.device.host.PollOffer.Make(dma.InFlight)
	}
}

func (q *Queue) beginPolling() bool {
	q.serving.Lock()
	defer q.serving.Unlock()
	p := &q.polling
	if p.on {
		return false
	}
	p.on, p.paid, p.batch = q.disarm(), false, max(p.taken, 1)
	if !p.on {
		p.end()
	}
	return p.on
}

func (q *Queue) poll(last bool) (more bool) {
	p := &q.polling
	if !q.Begin() { // whatever lets the device run again serves its queues
		q.serving.Lock()
		defer q.serving.Unlock()
		p.end()
		return false
	}
	defer q.endServe()
	p.taken = 0
	q.device.model.Serve(q) // and arms the ring
	pays := p.taken >= 2*p.batch
	p.paid = p.paid || pays
	if more = pays && !last && q.disarm(); !more {
		p.end()
	}
	return more
}

func (p *polling) end() {
	if p.paid {
		p.backoff /= 8
	} else {
		p.backoff = min(2*p.backoff+1, maxPollBackoff)
	}
	p.on, p.skip = false, p.backoff/2 // one failure among successes costs nothing
}

// disarm turns notifications off until the ring is next found empty. serving is held.
func (q *Queue) disarm() bool {
	if !q.live || !q.device.running.Load() || !q.device.function.Master() {
		return false
	}
	section, ok := q.in.TryOpen()
	if !ok {
		return false
	}
	defer q.device.host.Memory.Leave(section)
	return q.ring.disarm(q.in)
}
