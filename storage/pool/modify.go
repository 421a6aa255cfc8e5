package pool

import (
	"sync"

	"ringo/storage/block"
)

// change carries out a write, a discard or a write of zeroes. The task stays entered, for its commit.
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
	d.note(r.Op, r.Offset, r.Offset+r.Length)
	switch p := d.pool; {
	case p.elastic == nil && d.closed.Load():
		return block.ErrGone
	case r.Op == block.Write && (p.elastic != nil || d.inPlace(r)):
		return t.write(r, release)
	case r.Op == block.Write:
		return p.allocator.run(func() error { return t.write(r, func() {}) })
	case p.elastic == nil:
		return p.allocator.run(func() error { return d.erase(r) })
	}
	return t.erase(r)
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
	if err := t.clear(r.Offset, headEnd); err != nil {
		return err
	}
	return t.clear(max(last*size, headEnd), end)
}

// clear zeroes a range within one extent.
func (t *task) clear(from, to uint64) error {
	if from >= to || t.disk.isBlank(from) {
		return nil
	}
	return t.write(&block.Request{Op: block.Write, Offset: from, Length: to - from, Pieces: zeroes(to - from)}, func() {})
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
	return t.clear(v.size, min(size, uint64(v.extents(p.extent))*p.extent))
}
