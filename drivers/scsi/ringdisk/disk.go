package ringdisk

import (
	"math/bits"
	"slices"
	"sync"
	"time"

	"ringo/drivers/scsi"
	"ringo/storage/block"
)

// Limits of a disk's commands in flight, so that a stalled disk leaves slots and buffers to the others.
const (
	depth    = 64
	maxBytes = 8 << 20
)

// Disk is a logical unit of a Card.
type Disk struct {
	name  string
	unit  scsi.Unit
	shift uint8
	inUse chan struct{} // holds a token while a path is in use

	mu      sync.Mutex
	idle    sync.Cond // signalled when sent reaches 0, or the last task is freed
	tasks   [depth]task
	free    []*task
	ready   []*task // their next command waits for a path
	waiting []entry // requests without a task, from head on
	head    int
	bytes   uint64 // that the tasks may have in buffers
	sent    int    // commands that a queue has
	meter   block.Meter
	closed  bool
	claimed bool // it has become a LUN of a SAN

	path     *path     // nil while there is none
	lostWith *path     // a write that was sent through it may still be executed
	card     *Card     // of the last path
	downAt   time.Time // when the last path has ended
	noPath   *time.Timer
	expired  bool // there was no path for too long

	written, flushed uint64 // writes that went to the disk's cache, and how many of them are stable
	vanished         bool   // the last path has ended as it does when a disk is unplugged
	losses, reported uint64 // how often the disk has lost cached writes, and the count at the last flush
}

type entry struct {
	request *block.Request
	queue   int
}

var (
	_ block.Settler = (*Disk)(nil)
)

func newDisk(c *Card, name string, u *scsi.Unit) *Disk {
	d := &Disk{card: c, downAt: time.Now(), name: name, unit: *u, shift: uint8(bits.TrailingZeros32(u.Sector)), inUse: make(chan struct{}, 1)}
	d.unit.Queues = c.config.Queues
	d.idle.L = &d.mu
	d.noPath = time.AfterFunc(NoPathTimeout, d.expire)
	for i := range d.tasks {
		t := &d.tasks[i]
		t.disk, t.command.Done = d, t.done
		d.free = append(d.free, t)
	}
	return d
}

// Name returns the card and the address at which the disk was found first.
func (d *Disk) Name() string { return d.name }

// Info implements block.Disk.
func (d *Disk) Info() block.Info { return d.unit.Info }

// Counters implements block.Metered.
func (d *Disk) Counters() block.Counters {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.meter.Read()
}

// Submit implements block.Disk.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	queue = int(uint(queue) % uint(d.unit.Queues))
	d.mu.Lock()
	for _, r := range batch {
		if r.Err = d.refuse(r); r.Err != nil || r.Op == block.Flush && !d.unit.Cache || r.Op != block.Flush && r.Length == 0 {
			d.mu.Unlock()
			r.Done.Complete(r, false)
			d.mu.Lock()
			continue
		}
		at := len(d.waiting)
		if r.Priority {
			for at = d.head; at < len(d.waiting) && d.waiting[at].request.Priority; {
				at++
			}
		}
		d.waiting = slices.Insert(d.waiting, at, entry{r, queue})
	}
	d.dispatch()
}

// unavailable says why the disk takes no request, if so.
func (d *Disk) unavailable() error {
	switch {
	case d.closed:
		return block.ErrGone
	case d.claimed:
		return errClaimed
	case d.expired:
		return d.errNoPath()
	}
	return nil
}

func (d *Disk) refuse(r *block.Request) error {
	if err := d.unavailable(); err != nil {
		return err
	}
	if r.Op == block.Discard && !d.unit.Discard || r.Op == block.WriteZeroes && !d.unit.Zeroes {
		return block.ErrUnsupported
	}
	return d.unit.Check(r)
}

// dispatch sends what can be sent, and unlocks the disk. The data are copied without the lock.
func (d *Disk) dispatch() {
	for p := d.path; p != nil && p.life.Err() == nil; p = d.path {
		t := d.next()
		if t == nil {
			break
		}
		t.prepare(p)
		d.sent++
		last, q := len(d.ready) == 0 && len(d.waiting) == 0, p.run.Queues[t.queue%len(p.run.Queues)]
		d.mu.Unlock()
		q.Submit(&t.command)
		if last {
			return
		}
		d.mu.Lock()
	}
	d.mu.Unlock()
}

// next returns a task that has a command to send, or nil.
func (d *Disk) next() *task {
	if len(d.ready) > 0 {
		t := d.ready[0]
		d.ready = slices.Delete(d.ready, 0, 1)
		return t
	}
	if len(d.waiting) == 0 || len(d.free) == 0 || d.bytes >= maxBytes {
		return nil
	}
	t := d.free[len(d.free)-1]
	d.free = d.free[:len(d.free)-1]
	t.progress = progress{entry: d.waiting[d.head], losses: d.losses}
	d.bytes += t.bytes()
	d.meter.Begin(t.request)
	d.head++
	if 2*d.head >= len(d.waiting) {
		d.waiting, d.head = slices.Delete(d.waiting, 0, d.head), 0
	}
	return t
}

// release frees a task, and returns its request.
func (d *Disk) release(t *task, err error) *block.Request {
	r := t.request
	d.meter.End(r, err)
	d.bytes -= t.bytes()
	t.request, t.command.Pieces = nil, nil
	if d.free = append(d.free, t); len(d.free) == depth {
		d.idle.Broadcast()
	}
	return r
}

// withdraw takes the selected requests that have no command in flight out of the disk.
func (d *Disk) withdraw(mine func(*block.Request) bool) (over []*block.Request) {
	d.ready = slices.DeleteFunc(d.ready, func(t *task) bool {
		if !mine(t.request) {
			return false
		}
		over = append(over, d.release(t, block.ErrAborted))
		return true
	})
	d.waiting, d.head = slices.Delete(d.waiting, 0, d.head), 0
	d.waiting = slices.DeleteFunc(d.waiting, func(e entry) bool {
		if !mine(e.request) {
			return false
		}
		over = append(over, e.request)
		return true
	})
	d.idle.Broadcast()
	return over
}

// Abort implements block.Disk. A request whose command is in flight ends with that command.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	d.mu.Lock()
	over := d.withdraw(mine)
	for i := range d.tasks {
		if t := &d.tasks[i]; t.request != nil && mine(t.request) {
			t.aborted = true
		}
	}
	d.mu.Unlock()
	for _, r := range over {
		r.Finish(block.ErrAborted, false)
	}
}

// Settle implements block.Settler.
func (d *Disk) Settle() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for len(d.free) < depth || len(d.waiting) > 0 {
		d.idle.Wait()
	}
}

// NextData implements block.Disk. It knows no holes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk. The disk keeps the size with which it was found.
func (d *Disk) OnResize(func()) {}

// Close implements block.Disk. Requests that wait for a path are aborted after closeTimeout.
func (d *Disk) Close() error {
	const closeTimeout = 10 * time.Second
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
	late := time.AfterFunc(closeTimeout, func() { d.Abort(func(*block.Request) bool { return true }) })
	defer late.Stop()
	d.Settle()
	return nil
}
