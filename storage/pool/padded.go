package pool

import (
	"math/bits"
	"slices"
	"sync"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// blank is zeroes, for the pieces of writes.
var blank [64 << 10]byte

// zeroes returns pieces with n bytes of zeroes.
func zeroes(n uint64) (pieces [][]byte) {
	for ; n > 0; n -= min(n, uint64(len(blank))) {
		pieces = append(pieces, blank[:min(n, uint64(len(blank)))])
	}
	return pieces
}

// extentBuffers has unused buffers for all pools, by the logarithm of their size.
var extentBuffers [32]sync.Pool

// change carries out a write, a discard or a write of zeroes in an elastic pool. The task stays
// entered, for its commit.
func (t *task) change(r *block.Request) error {
	d, size := t.disk, t.disk.pool.extent
	held := d.change.Acquire(r.Offset/size, (r.Offset+r.Length-1)/size, t.cancel)
	if held == nil {
		return block.ErrAborted
	}
	release := sync.OnceFunc(func() { d.change.Release(held) })
	defer release()
	if err := t.enter(); err != nil {
		return err
	}
	info := d.Info() // it may have shrunk
	if err := info.Check(r); err != nil {
		return err
	}
	if r.Op == block.Write {
		return t.write(r, release)
	}
	return t.erase(r)
}

// write sends a write to the disk as one request. If it needs new extents, it is padded to their
// ends and has FUA, so that no map ever names an extent with somebody's old data. If it needs none,
// it calls release once it is submitted.
func (t *task) write(r *block.Request, release func()) error {
	d, p := t.disk, t.disk.pool
	first, last := uint32(r.Offset/p.extent), uint32((r.Offset+r.Length-1)/p.extent)
	fresh := make([]uint32, last-first+1) // extents that are new, plus one
	w := &block.Request{Op: block.Write, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces, FUA: r.FUA, Priority: r.Priority}
	place := func(j *layer.Job, w *block.Request) { d.mapWrite(j, w, fresh) }
	err := d.allocMissing(fresh, first, t.allocLowest)
	if err == nil && !t.entered { // its wait for space was ended, and then proved needless
		err = t.enter()
	}
	if err == nil && len(used(fresh)) == 0 {
		wait := t.start(place, w)
		release()
		return wait()
	}
	if err == nil {
		err = t.writePadded(w, fresh[0] != 0, fresh[last-first] != 0, place)
	}
	if err != nil {
		p.meta.freeExtents(used(fresh))
		return err
	}
	d.installExtents(first, fresh)
	return nil
}

// writePadded extends a write at its head and tail with what the volume holds there.
func (t *task) writePadded(w *block.Request, head, tail bool, place func(*layer.Job, *block.Request)) error {
	p := t.disk.pool
	select {
	case p.elastic.writes <- struct{}{}:
		defer func() { <-p.elastic.writes }()
	case <-t.cancel:
		return block.ErrAborted
	}
	pad := padding{disk: t.disk}
	defer pad.free()
	var before, after [][]byte
	if end := w.Offset + w.Length; tail {
		after = pad.pieces(end, -end%p.extent)
	}
	if n := w.Offset % p.extent; head {
		w.Offset -= n
		before = pad.pieces(w.Offset, n)
	}
	if err := t.start(t.disk.mapRead, pad.reads...)(); err != nil {
		return err
	}
	w.Pieces, w.FUA = slices.Concat(before, w.Pieces, after), true
	w.Length = block.Bytes(w.Pieces)
	return t.do(w, place)
}

// padding is the data around a first write.
type padding struct {
	disk    *Disk
	reads   []*block.Request // that fill the buffers
	buffers []*[]byte
}

// pieces returns the pieces for a range within one extent.
func (x *padding) pieces(at, n uint64) [][]byte {
	p := x.disk.pool
	if n == 0 || x.disk.isBlank(at) {
		return zeroes(n)
	}
	buf, _ := extentBuffers[bits.Len64(p.extent)].Get().(*[]byte)
	if buf == nil {
		buf = new(make([]byte, p.extent))
	}
	p.elastic.Account.Force(p.extent)
	x.buffers = append(x.buffers, buf)
	x.reads = append(x.reads, transfer(block.Read, (*buf)[:n], at))
	return [][]byte{(*buf)[:n]}
}

func (x *padding) free() {
	p := x.disk.pool
	for _, buf := range x.buffers {
		extentBuffers[bits.Len64(p.extent)].Put(buf)
		p.elastic.Account.Give(p.extent)
	}
}

// erase unmaps the extents that a request covers, or marks them where they would read from the
// base. It zeroes the rest of the range, if it must.
func (t *task) erase(r *block.Request) error {
	d, size, end := t.disk, t.disk.pool.extent, r.Offset+r.Length
	first, last := (r.Offset+size-1)/size, end/size
	if end == d.size.Load() {
		last = (end + size - 1) / size
	}
	if first < last {
		border := min(max(uint64(d.pool.baseExtents()), first), last)
		if err := t.mark(uint32(first), uint32(border), r.Op == block.WriteZeroes); err != nil {
			return err
		}
		d.unmapRange(uint32(border), uint32(last-border))
	}
	if r.Op == block.Discard {
		return nil
	}
	headEnd := min(first*size, end)
	if err := t.clear(r.Offset, headEnd, r.FUA); err != nil {
		return err
	}
	return t.clear(max(last*size, headEnd), end, r.FUA)
}

// clear zeroes a range within one extent.
func (t *task) clear(from, to uint64, fua bool) error {
	if from >= to || t.disk.isBlank(from) {
		return nil
	}
	return t.write(&block.Request{Op: block.Write, Offset: from, Length: to - from, Pieces: zeroes(to - from), FUA: fua}, func() {})
}

// prepareGrowth clears the rest of the last extent of a volume that grows to a size, and makes room
// in the journal for its zero marks. The caller holds d.change.
func (d *Disk) prepareGrowth(size uint64) error {
	p, v, t := d.pool, d.volume, &task{disk: d}
	if err := t.settle(); err != nil {
		return err
	}
	if err := t.enter(); err != nil {
		return err
	}
	defer t.leave()
	if runs := p.markRuns(size); runs > 0 {
		var needs uint64
		p.meta.locked(func() { needs = p.grower.worstCase(0, runs) })
		if err := t.grow(needs); err != nil {
			return err
		}
	}
	return t.clear(v.size, min(size, uint64(v.extents(p.extent))*p.extent), false)
}
