package diskio

import (
	"math/bits"
	"sync/atomic"
	"time"

	"ringo/internal/locked"
	"ringo/storage/block"
)

// Disk is a block.Disk of a Controller.
type Disk struct {
	Name    string // for errors
	Unit    uint32 // which of the device's disks
	c       *Controller
	info    block.Info
	shift   uint8
	closed  atomic.Bool
	onClose func()
	meters  []paddedMeter // one for each queue, protected by that queue's lock
}

// paddedMeter keeps the meters of different queues in different cache lines.
type paddedMeter struct {
	block.Meter
	_ [64]byte
}

var _ block.Settler = (*Disk)(nil)

// NewDisk makes a disk whose requests go to the controller. When it has been closed,
// onClose is called.
func (c *Controller) NewDisk(name string, unit uint32, info block.Info, onClose func()) *Disk {
	info.Queues = len(c.queues)
	return &Disk{
		Name: name, Unit: unit, c: c, info: info, shift: uint8(bits.TrailingZeros32(info.Sector)), onClose: onClose,
		meters: make([]paddedMeter, len(c.queues)),
	}
}

// Counters implements block.Metered.
func (d *Disk) Counters() (sum block.Counters) {
	for i, q := range d.c.queues {
		sum.Add(locked.Get(&q.mu, d.meters[i].Read))
	}
	return sum
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info { return d.info }

// Submit implements block.Disk.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	q := d.c.queues[uint(queue)%uint(len(d.c.queues))]
	d.c.observe()
	for len(batch) > 0 {
		over := q.submit(d, batch)
		if over == len(batch) {
			return
		}
		// This one is over already; Err says how.
		r := batch[over]
		batch = batch[over+1:]
		r.Done.Complete(r, false)
	}
}

// submit starts requests until one of them ends at once, whose index it gives.
func (q *queue) submit(d *Disk, batch []*block.Request) int {
	q.mu.Lock()
	defer q.mu.Unlock() // a vCPU recovers from its panics, and other VMs need this queue
	defer q.endSubmission()
	n := 0
	for n < len(batch) {
		r := batch[n]
		if r.Err = d.refuse(r); r.Err != nil || !q.begin(d, r) {
			break
		}
		n++
	}
	return n
}

// endSubmission tells the device of the new commands. It is deferred, since the next user of a slot must not inherit
// what a panic has left there: the data in a bounce page would end up in that user's buffer.
func (q *queue) endSubmission() {
	if q.filling {
		q.dropHalfFilled()
	}
	q.tell()
}

// dropHalfFilled takes its bounce page and its window from the slot that is next in use.
func (q *queue) dropHalfFilled() {
	q.filling = false
	id := int(q.free[len(q.free)-1])
	q.bounces |= q.slots[id].bounce
	q.slots[id].bounce = 0
	if q.windows != nil {
		q.windows.Close(id)
		q.windows.Settle()
	}
}

// refuse says why a request cannot begin, if so.
func (d *Disk) refuse(r *block.Request) error {
	switch {
	case d.closed.Load() || d.c.dead.Load():
		return block.ErrGone
	case r.Op == block.Discard && !d.info.Discard, r.Op == block.WriteZeroes && !d.info.Zeroes:
		return block.ErrUnsupported
	}
	return d.info.Check(r)
}

// Settle implements block.Settler.
func (d *Disk) Settle() {
	for d.c.holds(d) {
		time.Sleep(time.Millisecond)
	}
}

// NextData implements block.Disk. It knows no holes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk. No driver notices a change of the size.
func (d *Disk) OnResize(func()) {}

// Close implements block.Disk.
func (d *Disk) Close() error {
	if d.closed.Swap(true) {
		return nil
	}
	d.Settle()
	if d.onClose != nil {
		d.onClose()
	}
	return nil
}

// holds says whether a disk's requests are under way.
func (c *Controller) holds(d *Disk) bool {
	for _, q := range c.queues {
		if q.holds(d) {
			return true
		}
	}
	return false
}

func (q *queue) holds(d *Disk) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.slots {
		if o := q.slots[i].op; o != nil && o.disk == d {
			return true
		}
	}
	for o := q.waiting; o != nil; o = o.next {
		if o.disk == d {
			return true
		}
	}
	return false
}
