package virtio

import "ringo/devices/dma"

// Adaptive polling. A driver with many independent requests notifies for each of them, and each notification is an
// exit. So after a notification the vCPU may turn notifications off, and poll the queue for as long as it runs.
//
// Polling pays if one poll finds the work of several notifications. For a driver that waits for each answer it only
// adds delay. So after each attempt that did not pay, twice as many notifications pass before the next attempt.
//
// A vCPU ends its polling before it does anything else in Go, so a paused device has notifications on.

const maxPollBackoff = 1024

// polling is the state of a queue that a vCPU may poll. Queue.serving guards it.
type polling struct {
	hooks   *dma.Polled // nil unless the queue may be polled
	awaited bool        // the driver may be waiting for the chains
	on      bool
	paid    bool // some poll of this attempt has paid
	taken   int  // chains since the last notification or poll
	batch   int  // chains of the notification that began the attempt
	skip    int  // notifications until the next attempt
	backoff int
}

// AllowPolling lets a vCPU poll the queue. Its Model must take all chains as soon as they are available.
func (q *Queue) AllowPolling() {
	if q.device.host.PollOffer != nil {
		q.polling.hooks = &dma.Polled{Begin: q.beginPolling, Poll: q.poll}
	}
}

// ReportInFlight tells the notifying vCPU when the queue has requests in flight. Call it for a queue whose driver
// waits for the completions, so that the vCPU can halt without a second exit.
func (q *Queue) ReportInFlight() { q.polling.awaited = q.device.host.PollOffer != nil }

// notified serves the queue after a notification of the driver, and may offer it to the vCPU for polling.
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
	p.on, p.paid, p.batch = q.suppress(allEntries), false, max(p.taken, 1)
	if !p.on {
		p.end()
	}
	return p.on
}

func (q *Queue) poll(last bool) (more bool) {
	p := &q.polling
	if !q.Begin() { // the device cannot run now; whatever lets it run again also serves its queues
		q.serving.Lock()
		defer q.serving.Unlock()
		p.end()
		return false
	}
	defer q.endServe()
	p.taken = 0
	q.device.model.Serve(q) // this also arms the ring
	pays := p.taken >= 2*p.batch
	p.paid = p.paid || pays
	if more = pays && !last && q.suppress(allEntries); !more {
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
