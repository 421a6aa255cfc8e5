package pool

import (
	"cmp"
	"errors"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// placement is where a write on the slow path goes. Its task holds the volume's extents.
type placement struct {
	disk       *Disk
	start, end uint64   // of the write
	first      uint32   // extent of the volume
	fresh      []uint32 // extents that are new, plus one
	partial    bool     // the first one is to be partial, and room for that is reserved
	sparing    bool     // read as little old data as possible, because some of it is unreadable
	filling    []*layer.Range
}

// write carries out a write on the slow path. If the map need not change, it calls release once the write is
// submitted.
func (t *task) write(r *block.Request, release func()) error {
	err := t.place(r, release, false)
	if errors.Is(err, errOldContent) && errors.Is(err, block.ErrMedium) {
		return t.writeSparingly(r)
	}
	return err
}

// errOldContent marks a failure to read the old data that a copy-on-write has to carry over into the new extent.
var errOldContent = errors.New("the old content of the extent")

// writeSparingly retries a write at or near a bad sector without copying the old data around it. Only the first extent
// of a placement can become partial, so the write is split in two to make the extents at both ends partial.
func (t *task) writeSparingly(r *block.Request) error {
	end := r.Offset + r.Length
	cut := max(end-end%t.disk.pool.extent, r.Offset)
	for _, part := range [][2]uint64{{r.Offset, cut - r.Offset}, {cut, end - cut}} {
		at, n := part[0], part[1]
		if n == 0 {
			continue
		}
		w := &block.Request{Op: block.Write, Offset: at, Length: n, Pieces: layer.Slice(nil, r.Pieces, at-r.Offset, n), Priority: r.Priority}
		if err := t.place(w, func() {}, true); err != nil {
			return err
		}
	}
	return nil
}

// place allocates the extents that the volume lacks. They are mapped only once they hold the
// written data and what lies around it.
func (t *task) place(r *block.Request, release func(), sparing bool) error {
	d, p := t.disk, t.disk.pool
	first, last := uint32(r.Offset/p.extent), uint32((r.Offset+r.Length-1)/p.extent)
	x := &placement{disk: d, start: r.Offset, end: r.Offset + r.Length, first: first, fresh: make([]uint32, last-first+1), sparing: sparing}
	defer x.release()
	x.partial = x.reservePartial()
	err := x.allocate(t)
	if !t.entered { // its wait for space was ended, which is no error if it has proved needless
		err = cmp.Or(err, t.enter())
	}
	// The write needs no FUA, since serve flushes afterwards if the request asks for that.
	w := &block.Request{Op: block.Write, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces, Priority: r.Priority}
	if err == nil {
		err = x.holdPartials(t)
	}
	if err == nil && len(used(x.fresh)) == 0 && len(x.filling) == 0 {
		wait := t.start(x.mapWrite, w)
		release()
		return wait()
	}
	if err == nil {
		err = x.writePadded(t, w)
	}
	if err != nil {
		p.meta.freeExtents(used(x.fresh))
		return err
	}
	x.install()
	return nil
}

// inFirst returns the bytes of the write in its first extent.
func (x *placement) inFirst() uint64 {
	return min(x.end, uint64(x.first+1)*x.disk.pool.extent) - x.start
}

// isSequential reports whether the write begins an extent that the next ones are likely to fill: it is
// long, or follows data that was written since the last snapshot.
func (x *placement) isSequential() bool {
	p := x.disk.pool
	if x.start%p.extent != 0 {
		return false
	}
	if x.start == 0 || x.end-x.start > p.granule() {
		return true
	}
	_, follows := x.disk.writable(x.start-1, 1)
	return follows
}

// reservePartial reports whether the first extent becomes a partial one.
func (x *placement) reservePartial() (ok bool) {
	d, p := x.disk, x.disk.pool
	parent, allowed := d.volume.slot(x.first), p.allowPartial.Load()
	switch {
	case allowed == nil || p.granuleMask(x.start, x.inFirst()) == p.allGranules():
		return false
	case !x.sparing && (x.isSequential() || x.inFirst() > p.extent/2):
		return false
	case parent == 0 && p.elastic == nil && p.below.Info().Zeroes: // clearing the rest moves no data
		return false
	case d.owns(x.first) || !(*allowed)():
		return false
	}
	p.meta.locked(func() {
		t := &p.meta.state.partials
		switch {
		case t.depth(parent) >= maxDepth:
		case p.elastic != nil:
			ok = p.grower.worstCase(0, runsPerPartial) <= p.below.Info().Size
		case parent == 0: // these stay, and must leave room for those after a snapshot
			ok = t.count+t.reserved < t.limit/2
		default:
			ok = t.count+t.reserved < t.limit
		}
		if ok {
			t.reserved++
		}
	})
	return ok
}

// allocate takes the new extents. In a pool of fixed size, an extent that the write covers only in part is first
// copied, through buffers that are already charged to the pool. A sparing write is padded instead.
func (x *placement) allocate(t *task) error {
	d, p := x.disk, x.disk.pool
	if p.elastic != nil {
		return d.allocMissing(x.fresh, x.first, t.allocLowest)
	}
	last := x.first + uint32(len(x.fresh)) - 1
	if !x.sparing && x.start%p.extent != 0 && !x.partial {
		if err := d.unshare(x.first); err != nil {
			return err
		}
	}
	if !x.sparing && x.end%p.extent != 0 && (last != x.first || !x.partial) {
		if err := d.unshare(last); err != nil {
			return err
		}
	}
	return d.allocMissing(x.fresh, x.first, p.allocator.allocExtent)
}

// span returns the extent of the pool for the write's extent i, and the granules that it touches there.
func (x *placement) span(i int) (extent uint32, mask uint64) {
	p, n := x.disk.pool, x.first+uint32(i)
	from, to := max(x.start, uint64(n)*p.extent), min(x.end, uint64(n+1)*p.extent)
	return cmp.Or(x.fresh[i], x.disk.volume.slot(n)) - 1, p.granuleMask(from, to-from)
}

// holdPartials keeps the merger from the extents in which the write fills missing granules.
func (x *placement) holdPartials(t *task) error {
	p := x.disk.pool
	for i := range x.fresh {
		if e, mask := x.span(i); x.fresh[i] == 0 && p.meta.state.partials.get(e).missing&mask != 0 {
			held := p.merger.filling.Acquire(uint64(e), uint64(e), t.cancel)
			if held == nil {
				return block.ErrAborted
			}
			x.filling = append(x.filling, held)
		}
	}
	return nil
}

// unit returns the unit to which the write must be padded at a byte, which is its first or its last.
func (x *placement) unit(at uint64) uint64 {
	p := x.disk.pool
	i := int(at/p.extent) - int(x.first)
	e, _ := x.span(i)
	switch {
	case x.fresh[i] != 0 && (i > 0 || !x.partial):
		return p.extent
	case x.fresh[i] != 0 || p.meta.state.partials.get(e).missing&p.granuleMask(at, 1) != 0:
		return p.granule()
	}
	return 1
}

// writePadded extends the write at both ends with what the volume holds there.
func (x *placement) writePadded(t *task, w *block.Request) error {
	p := x.disk.pool
	head, tail := x.unit(x.start), x.unit(x.end-1)
	before, after := x.start%head, -x.end%tail
	// In a pool of a fixed size, a new whole extent that is written in part was a hole.
	var clearHead, clearTail clearing
	if p.elastic == nil && head == p.extent && before > 0 && x.fresh[0] != 0 && x.disk.isBlank(x.start) {
		clearHead, before = p.startClear(p.at(x.fresh[0]-1), before), 0
	}
	if last := len(x.fresh) - 1; p.elastic == nil && tail == p.extent && after > 0 && x.fresh[last] != 0 && x.disk.isBlank(x.end) {
		clearTail, after = p.startClear(p.at(x.fresh[last]-1)+p.extent-after, after), 0
	}
	err := t.padAndWrite(w, before, after, x.mapWrite)
	return cmp.Or(err, p.endClear(clearHead), p.endClear(clearTail))
}

// clearing is a range of the disk that is zeroed beside a write. The zero value is none.
type clearing struct {
	at, length uint64
	done       completions // nil if the disk has no WriteZeroes
}

func (dv *device) startClear(at, length uint64) clearing {
	c := clearing{at: at, length: length}
	if dv.below.Info().Zeroes {
		c.done = make(completions, 1)
		dv.below.Submit(0, []*block.Request{{Op: block.WriteZeroes, Offset: at, Length: length, Done: c.done}})
	}
	return c
}

func (dv *device) endClear(c clearing) error {
	if c.done != nil {
		if err := c.done.wait(1); !errors.Is(err, block.ErrUnsupported) {
			return err
		}
	}
	return layer.Clear(dv.below, c.at, c.length)
}

// mapWrite sends the data to old and new extents.
func (x *placement) mapWrite(j *layer.Job, r *block.Request) {
	p := x.disk.pool
	for j.Done() < r.Length {
		at := r.Offset + j.Done()
		e, _ := x.span(int(at/p.extent) - int(x.first))
		j.To(p.below, p.at(e)+at%p.extent, min(r.Length-j.Done(), p.extent-at%p.extent))
	}
}

// install changes the map and the table of partial extents.
func (x *placement) install() {
	d, m := x.disk, &x.disk.pool.meta
	var gone pendingFree
	m.record(d.volume, func(*pendingChanges) {
		for i := 0; i < len(x.fresh) && len(x.filling) > 0; i++ {
			e, mask := x.span(i)
			if old := m.state.partials.get(e); old.missing&mask != 0 {
				m.changePartial(e, partial{old.missing &^ mask, old.parent}, &gone)
			}
		}
		if x.partial && x.fresh[0] != 0 {
			e, mask := x.span(0)
			m.mapPartial(d.volume, x.first, e, m.allGranules()&^mask)
			m.state.partials.reserved--
			x.partial, x.fresh[0] = false, 0
		}
		d.mapExtents(x.first, x.fresh, &gone)
	})
	x.release()
	d.deferFree(gone)
}

func (x *placement) release() {
	p := x.disk.pool
	for _, held := range x.filling {
		p.merger.filling.Release(held)
	}
	if x.partial {
		p.meta.locked(func() { p.meta.state.partials.reserved-- })
	}
	x.filling, x.partial = nil, false
}
