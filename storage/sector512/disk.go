package sector512

import (
	"sync"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// Sector is the emulated sector size.
const Sector = 512

// maxWorkers bounds the goroutines and buffers for requests that cannot pass through.
const maxWorkers = 32

// Disk is another disk with emulated sectors. It does not close that disk.
type Disk struct {
	below block.Disk
	info  block.Info
	unit  uint64 // a sector of below
	gone  atomic.Bool

	// While partial is 0, aligned changes pass through the gate changes, without a lock.
	// Otherwise all changes take their sectors from the range lock.
	partial atomic.Int32 // read-modify-writes under way
	changes layer.Gate
	sectors layer.RangeLock
	others  layer.Gate // of reads and flushes

	mu      sync.Mutex // protects queue and workers
	queue   []*block.Request
	workers int
	running sync.WaitGroup
}

// New emulates the sectors on a disk of a fixed size.
func New(below block.Disk) *Disk {
	d := &Disk{below: below, info: below.Info()}
	d.unit = uint64(d.info.Sector)
	d.info.Sector, d.info.Physical = Sector, max(d.info.Physical, d.info.Sector)
	return d
}

// Info has the sector of the disk below as the physical one, to which guests align their requests.
func (d *Disk) Info() block.Info { return d.info }

func (d *Disk) aligned(r *block.Request) bool { return (r.Offset|r.Length)%d.unit == 0 }

// Submit implements block.Disk.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	changes, others := layer.Begin(&d.changes, queue), layer.Begin(&d.others, queue)
	defer others.End()
	defer changes.End()
	for _, r := range batch {
		b := changes
		if r.Op == block.Read || r.Op == block.Flush {
			b = others
		}
		j := b.Job(r) // before the look at partial, so that a read-modify-write waits for it or is seen
		switch err := d.check(r); {
		case err != nil:
			j.Drop()
			r.Finish(err, false)
		case r.Op == block.Flush || d.aligned(r) && (b == others || d.partial.Load() == 0):
			j.To(d.below, r.Offset, r.Length)
			b.Add(j)
		default:
			d.enqueue(r)
			j.Drop()
		}
	}
}

func (d *Disk) check(r *block.Request) error {
	if d.gone.Load() {
		return block.ErrGone
	}
	return d.info.Check(r)
}

func (d *Disk) enqueue(r *block.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue = append(d.queue, r)
	if d.workers < maxWorkers {
		d.workers++
		d.running.Go(d.work)
	}
}

func (d *Disk) work() {
	for r := d.next(); r != nil; r = d.next() {
		block.Guarded(r, func() { r.Finish(d.emulate(r), false) })
	}
}

// next returns a worker's next request, or nil, with which the worker ends.
func (d *Disk) next() (r *block.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.queue) == 0 {
		d.queue = nil
		d.workers--
		return nil
	}
	r, d.queue = d.queue[0], d.queue[1:]
	return r
}

// Abort implements block.Disk for the requests that have passed through. The others go on.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	d.changes.Abort(d.below, mine)
	d.others.Abort(d.below, mine)
}

// NextData implements block.Disk.
func (d *Disk) NextData(at uint64) (start, length uint64) {
	start, length = d.below.NextData(d.roundDown(at))
	if length == 0 || start >= at {
		return start, length
	}
	return at, start + length - at
}

// OnResize implements block.Disk. The size is fixed.
func (d *Disk) OnResize(func()) {}

// Close waits for the requests under way.
func (d *Disk) Close() error {
	d.gone.Store(true)
	d.changes.Wait()
	d.others.Wait()
	d.running.Wait()
	return nil
}
