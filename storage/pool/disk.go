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
	tasks  *tasks
	change layer.RangeLock // serializes changes of the map
	bytes  int64           // of heap

	resized atomic.Pointer[func()]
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
	d.tasks = newTasks(d)
	v.disk, v.writer = d, writer
	p.meta.state.heap += d.bytes
	p.meta.state.reserve(v)
	if writer {
		p.meta.state.track(v)
	}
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

// NextData implements block.Disk. A range ends with its leaf of the map at the latest.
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

// Abort implements block.Disk. In a pool of a fixed size, the copies and
// zeroes of whole extents go on.
func (d *Disk) Abort(mine func(*block.Request) bool) { d.tasks.abort(mine) }

// Close ends the use of the volume.
func (d *Disk) Close() error {
	d.pool.admin.Lock()
	defer d.pool.admin.Unlock()
	d.close()
	return nil
}

func (d *Disk) close() {
	d.closed.Store(true)
	if d.tasks.close() {
		d.gate.Wait()
		d.pool.meta.locked(func() {
			d.volume.disk, d.volume.writer = nil, false
			d.pool.meta.state.heap -= d.bytes
			d.pool.meta.state.reserve(d.volume)
		})
	}
}

// Submit forwards requests for mapped extents, and starts a task for each other one.
func (d *Disk) Submit(queue int, batch []*block.Request) {
	info := d.Info()
	b := layer.Begin(&d.gate, queue)
	for _, r := range batch {
		if err := info.Check(r); err != nil {
			r.Finish(err, false)
		} else if !d.send(b, r) {
			d.tasks.add(queue, r)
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
// or of the journal, or if the disk is closed: a task then handles the request.
func (d *Disk) mapRequest(j *layer.Job, r *block.Request) bool {
	switch {
	case d.closed.Load() || r.Op > block.Flush || d.pool.elastic != nil && !d.pool.elastic.flow.passes(r.Op):
		return false
	case r.Op == block.Flush:
		if d.pool.commits.unstable(d) {
			return false
		}
		j.To(d.pool.below, 0, 0)
		return true
	}
	// A FUA write needs a stable map.
	return d.mapTransfer(j, r) && (r.Op == block.Read || !r.FUA || !d.pool.commits.unstable(d))
}

// mapTransfer maps a read, or a write if all of it can be written in place.
func (d *Disk) mapTransfer(j *layer.Job, r *block.Request) bool {
	shift, mask := bits.TrailingZeros64(d.pool.extent), d.pool.extent-1
	tracked := d.volume.epoch.Load()
	for j.Done() < r.Length {
		at := r.Offset + j.Done()
		n := min(r.Length-j.Done(), d.pool.extent-at&mask)
		if r.Op == block.Read {
			d.mapChain(j, d.volume.slot(uint32(at>>shift)), at, n)
		} else if e, ok := d.writable(at, n); ok && (tracked == nil || tracked.noteInPlace(uint32(at>>shift), d.pool.granuleMask(at, n))) {
			j.To(d.pool.below, d.pool.at(e)+at&mask, n)
		} else {
			return false
		}
	}
	return true
}

// writable returns the extent of the pool in which n bytes within one extent can be written in place.
func (d *Disk) writable(at, n uint64) (extent uint32, ok bool) {
	p := d.pool
	slot, ok := d.volume.lookup(uint32(at >> bits.TrailingZeros64(p.extent)))
	if !ok {
		return 0, false
	}
	missing := p.meta.state.partials.get(slot - 1).missing
	return slot - 1, missing == 0 || missing&p.granuleMask(at, n) == 0
}

// inPlace reports whether a write needs no change of the map.
func (d *Disk) inPlace(r *block.Request) bool {
	for at, end := r.Offset, r.Offset+r.Length; at < end; {
		n := min(end-at, d.pool.extent-at%d.pool.extent)
		if _, ok := d.writable(at, n); !ok {
			return false
		}
		at += n
	}
	return true
}

// mapChain maps n bytes of a read within one extent, through its parents if it is partial.
func (d *Disk) mapChain(j *layer.Job, slot uint32, at, n uint64) {
	p := d.pool
	if !hasExtent(slot) {
		p.mapHole(j, slot, at, n)
		return
	}
	x := p.meta.state.partials.get(slot - 1)
	if x.missing == 0 {
		j.To(p.below, p.at(slot-1)+at&(p.extent-1), n)
		return
	}
	for size := p.granule(); n > 0; {
		part := min(n, size-at%size)
		if x.missing&p.granuleMask(at, 1) != 0 {
			d.mapChain(j, x.parent, at, part)
		} else {
			j.To(p.below, p.at(slot-1)+at%p.extent, part)
		}
		at, n = at+part, n-part
	}
}
