package pool

import (
	"fmt"
	"math/bits"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// Disk is a volume in use.
type Disk struct {
	pool   *Pool
	volume *volume
	info   block.Info // but for the size
	size   atomic.Uint64
	closed atomic.Bool
	thick  atomic.Bool // all extents stay allocated; see Pool.Thick
	gate   layer.Gate
	worker slowPath
	change layer.RangeLock // serializes changes of the map
	bytes  int64           // of heap

	resized atomic.Pointer[func()]
}

// slowPath carries out the requests that Submit cannot forward: a layer.Worker one after the other,
// or the tasks of an elastic pool in parallel.
type slowPath interface {
	Add(*block.Request)
	Close() bool
}

// Volume gives a volume as a disk, to one user at a time.
func (p *Pool) Volume(name string) (*Disk, error) {
	p.admin.Lock()
	defer p.admin.Unlock()
	v, err := p.meta.findUnused("use", name)
	if err != nil {
		return nil, err
	}
	return p.open(v)
}

// open makes the disk of a volume, if there is memory for all that its user may write. A snapshot
// is never refused: the node reads one in order to delete it.
func (p *Pool) open(v *volume) (d *Disk, err error) {
	if p.released.Load() {
		return nil, errReleased
	}
	p.meta.locked(func() {
		writer := v.flags&flagSnapshot == 0
		if writer {
			err = p.meta.state.chargeFor(p.diskBytes(v) + p.meta.state.reservation(len(v.leaves()), v.private))
		}
		if err != nil {
			err = fmt.Errorf("use volume %q: %w", v.name, err)
			return
		}
		d = p.attach(v, writer)
	})
	return d, err
}

// diskBytes is the heap of a volume's disk. An import has two buffers.
func (p *Pool) diskBytes(v *volume) int64 {
	if v.flags&flagImport != 0 {
		return diskBytes + 2*int64(p.extent)
	}
	return diskBytes
}

// attach makes the disk of a volume. The caller holds Pool.admin and metadata.mu.
func (p *Pool) attach(v *volume, writer bool) *Disk {
	d := &Disk{pool: p, volume: v, info: p.below.Info(), bytes: p.diskBytes(v)}
	d.info.Cache, d.info.Discard, d.info.Zeroes = true, true, true
	d.info.Model, d.info.Serial = "Ringo volume", v.name
	d.info.ReadOnly = v.flags&flagSnapshot != 0 || p.elastic != nil && p.elastic.ReadOnly
	d.size.Store(v.size)
	if p.elastic != nil {
		d.worker = newTasks(d)
	} else {
		d.worker = layer.NewWorker(d.slow, func() { d.closed.Store(true) })
	}
	v.disk, v.writer = d, writer
	p.meta.state.heap += d.bytes
	p.meta.state.reserve(v)
	return d
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info {
	info := d.info
	info.Size = d.size.Load()
	return info
}

// OnResize has f called after each change of the size.
func (d *Disk) OnResize(f func()) {
	if f == nil {
		d.resized.Store(nil)
		return
	}
	d.resized.Store(&f)
}

// NextData implements block.Sparse. A range ends with its leaf of the map at the latest.
func (d *Disk) NextData(at uint64) (start, length uint64) {
	extent, size := d.pool.extent, d.size.Load()
	if at >= size {
		return size, 0
	}
	if d.pool.elastic != nil {
		return d.nextDataOver(at, size)
	}
	first, count := d.volume.nextMapped(uint32(at / extent))
	start = max(at, uint64(first)*extent)
	if count == 0 || start >= size {
		return size, 0
	}
	return start, min(uint64(first+count)*extent, size) - start
}

// Abort implements block.Aborter, if the disk below does. In a pool of a fixed size it leaves out
// the requests that change a map.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	if t, ok := d.worker.(*tasks); ok {
		t.abort(mine)
		return
	}
	d.gate.Abort(d.pool.below, mine)
}

// Close ends the use of the volume.
func (d *Disk) Close() error {
	d.pool.admin.Lock()
	defer d.pool.admin.Unlock()
	d.close()
	return nil
}

func (d *Disk) close() {
	d.closed.Store(true)
	if d.worker.Close() {
		d.gate.Wait()
		d.pool.meta.locked(func() {
			d.volume.disk, d.volume.writer = nil, false
			d.pool.meta.state.heap -= d.bytes
			d.pool.meta.state.reserve(d.volume)
		})
	}
}

// Submit forwards requests for mapped extents, and queues the others for the worker.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	info := d.Info()
	b := layer.Begin(&d.gate, queue)
	for _, r := range batch {
		if err := info.Check(r); err != nil {
			r.Finish(err, false)
		} else if !d.send(b, r) {
			d.worker.Add(r)
		}
	}
	b.End()
}

// send forwards a request if all of it is mapped.
func (d *Disk) send(b *layer.Batch, r *block.Request) bool {
	j := b.Job(r)
	if !d.mapRequest(j, r) {
		j.Drop()
		return false
	}
	b.Add(j)
	return true
}

// mapRequest maps a request to the disk below. It returns false if that needs a change of the map
// or of the journal, or if the disk is closed: the worker then handles the request.
func (d *Disk) mapRequest(j *layer.Job, r *block.Request) bool {
	switch {
	case d.closed.Load() || r.Op > block.Flush || d.pool.elastic != nil && !d.pool.elastic.flow.passes(r.Op):
		return false
	case r.Op == block.Flush:
		if d.pool.commits.unstable(d.volume) {
			return false
		}
		j.To(d.pool.below, 0, 0)
		return true
	}
	// A FUA write needs a stable map.
	return d.mapTransfer(j, r) && (r.Op == block.Read || !r.FUA || !d.pool.commits.unstable(d.volume))
}

// mapTransfer maps a read, or a write if all of it can be written in place.
func (d *Disk) mapTransfer(j *layer.Job, r *block.Request) bool {
	shift, mask := bits.TrailingZeros64(d.pool.extent), d.pool.extent-1
	for j.Done() < r.Length {
		at := r.Offset + j.Done()
		n := min(r.Length-j.Done(), d.pool.extent-at&mask)
		e, usable := uint32(0), false
		if r.Op == block.Read {
			e = d.volume.slot(uint32(at >> shift))
			usable = e != 0 && !isMark(e)
		} else {
			e, usable = d.volume.lookup(uint32(at >> shift))
		}
		switch {
		case usable:
			j.To(d.pool.below, d.pool.at(e-1)+at&mask, n)
		case r.Op == block.Read:
			d.pool.mapHole(j, e, at, n)
		default:
			return false
		}
	}
	return true
}
