package net

import (
	"errors"
	"sync"

	"ringo/devices/backlog"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/network/ether"
)

// port is the device as its link sees it.
type port model

// Features returns the offloads that the driver accepts.
func (p *port) Features() ether.Features { return takes(p.offloads.Load(), p.mtu) }

// Send copies frames into the driver's buffers, with one interrupt for all that
// one queue gets. Frames for which there is neither a buffer nor room in the
// backlog are not taken.
func (p *port) Send(batch []ether.Frame) (taken int) {
	m := (*model)(p)
	in := delivery{gather: len(batch) > 1}
	returned := false
	defer func() { // cheaper than deferring both end and Guard
		if !returned {
			in.abandon(m.device, recover())
		}
	}()
	filter := m.filter.Load()
	for ; taken < len(batch); taken++ {
		f := &batch[taken]
		if !filter.wants(ether.MAC(f.Pieces[0])) {
			continue
		}
		if n := m.steer(f.Pieces); in.to != &m.pairs[n].receive {
			if !in.begin(&m.pairs[n].receive, m.device.Queue(2*n)) {
				break
			}
		}
		if !in.take(f) {
			break
		}
	}
	in.end()
	returned = true
	return taken
}

// A sender works for others too: it is an uplink's receiver, or another VM's vCPU. It copies a
// frame only where that is cheap, and leaves the rest to the backlog, which the guest's own
// threads deliver.
const (
	frameWork    = 8   // of a turn that a sender spends on a frame,
	bytesPerWork = 256 // and 1 more for so many of its bytes
	cheapBuffers = 32  // of a chain; Linux has 19 for 64 KiB
)

// delivery is a sender's stay at one receive queue.
type delivery struct {
	to     *receiver // whose mu is held, or nil
	queue  *virtio.Queue
	turn   bool // it may pop; else a thread of the guest serves the queue
	gather bool // there are several frames, which share an interrupt
}

// begin moves to a queue. It says false if that is not in use.
func (d *delivery) begin(r *receiver, q *virtio.Queue) bool {
	if d.to != nil {
		d.end()
	}
	d.to, d.queue, d.turn = r, q, false // before anything can panic
	r.mu.Lock()
	turn, busy := q.TryBegin()
	if !turn && !busy {
		d.end()
		return false
	}
	d.turn = turn
	if turn && d.gather {
		q.Gather()
	}
	return true
}

// take delivers a frame to the driver, or queues it in the backlog.
func (d *delivery) take(f *ether.Frame) bool {
	r := d.to
	if !r.backlog.Empty() { // a notification or a deferred turn is due for it
		return r.backlog.Push(f)
	}
	if !d.turn {
		d.queue.Later()
		return r.backlog.Push(f)
	}
	d.queue.Allow(frameWork + f.Len/bytesPerWork)
	return r.deliver(d.queue, f, cheapBuffers) || r.backlog.Push(f)
}

// abandon ends the VM after a panic, and frees the locks.
func (d *delivery) abandon(device *virtio.Device, reason any) {
	defer device.Guard() // end may panic too
	defer d.end()
	if reason != nil {
		device.Panicked(reason)
	}
}

// end frees the locks.
func (d *delivery) end() {
	r := d.to
	if r == nil {
		return
	}
	d.to = nil
	defer r.mu.Unlock()
	switch {
	case !d.turn:
	case d.gather:
		defer d.queue.End()
		d.queue.Show()
	default:
		d.queue.End()
	}
}

// receiver is the state of a receive queue.
type receiver struct {
	device *virtio.Device

	// The queue's serving guards these.
	chains []*virtio.Chain
	header [headerSize]byte

	// mu is held by senders, and by the guest's threads only while they touch no guest memory.
	mu      sync.Mutex
	backlog backlog.Queue
}

// drain delivers the backlog while the driver has buffers. Senders only append, so the first frame stays
// while mu is free.
func (r *receiver) drain(q *virtio.Queue) {
	for f := r.next(false); f != nil && r.deliver(q, f, chainMax); {
		f = r.next(true)
	}
}

// next is the first frame of the backlog, or nil; with done the one behind it.
func (r *receiver) next(done bool) *ether.Frame {
	r.mu.Lock()
	defer r.mu.Unlock()
	if done {
		r.backlog.Pop()
	}
	if r.backlog.Empty() {
		return nil
	}
	return r.backlog.Front()
}

// forget drops the backlog. No thread of the guest serves the queue.
func (r *receiver) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.backlog.Drop()
}

// deliver copies a frame into as many buffers as it takes. If there are too few,
// or a chain has more than maxBuffers, nothing has happened.
func (r *receiver) deliver(q *virtio.Queue, f *ether.Frame, maxBuffers int) bool {
	need, room := uint64(headerSize+f.Len), uint64(0)
	r.chains = r.chains[:0]
	for room < need {
		c := q.Pop()
		if c == nil {
			q.Unpop(r.chains)
			return q.Starved() // then the frame is lost: no buffer that comes would help
		}
		r.chains = append(r.chains, c)
		if len(c.In) > maxBuffers {
			q.Unpop(r.chains)
			q.Leave()
			return false
		}
		room += virtio.Len(c.In)
		if room < need && r.device.Features()&featureMerge == 0 {
			// The driver's buffers are smaller than the network's frames: this one
			// is lost.
			q.Unpop(r.chains)
			return true
		}
	}
	if !r.copy(f) {
		q.Unpop(r.chains)
		return false
	}
	q.Spend(f.Len >> 12)
	last := len(r.chains) - 1
	for _, c := range r.chains[:last] {
		n := virtio.Len(c.In)
		need -= n
		q.Push(c, uint32(n), true)
	}
	q.Push(r.chains[last], uint32(need), false)
	return true
}

// place is the write position in the chains.
type place struct {
	chain int
	at    uint64
}

// copy writes the header and the frame into the chains; false if memory is not
// present.
func (r *receiver) copy(f *ether.Frame) bool {
	encode(&r.header, &f.Offload, len(r.chains))
	if len(r.chains) == 1 && r.chains[0].Fill(r.header[:], f.Pieces, headerSize+f.Len) {
		return true
	}
	var to place
	ok := r.write(&to, r.header[:])
	for i := 0; ok && i < len(f.Pieces); i++ {
		ok = r.write(&to, f.Pieces[i])
	}
	return ok
}

func (r *receiver) write(to *place, p []byte) bool {
	for len(p) > 0 {
		c := r.chains[to.chain]
		n := min(virtio.Len(c.In)-to.at, uint64(len(p)))
		if err := c.WriteNow(p[:n], to.at); err == virtio.ErrLater {
			return false
		} else if errors.Is(err, memory.ErrNoFrames) {
			c.Queue().Leave() // the driver has no reason to notify
			return false
		} else if err != nil {
			c.Fail(err)
			return true // the chains go back to a device that has failed
		}
		p, to.at = p[n:], to.at+n
		if len(p) > 0 {
			*to = place{chain: to.chain + 1}
		}
	}
	return true
}
