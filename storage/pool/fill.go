package pool

import (
	"errors"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// installExtents maps new extents. The extents that they replace are free once no request uses them
// and the journal records it.
func (d *Disk) installExtents(first uint32, fresh []uint32) {
	if len(used(fresh)) == 0 {
		return
	}
	var gone pendingFree
	d.pool.meta.record(d.volume, func(*pendingChanges) { d.mapExtents(first, fresh, &gone) })
	d.deferFree(gone)
}

// deferFree has the next commit free extents that the volume has unmapped, once no request uses
// them.
func (d *Disk) deferFree(gone pendingFree) {
	if gone.size() > 0 {
		d.gate.Wait()
		d.pool.meta.record(nil, func(*pendingChanges) { d.pool.meta.pendingFree.add(gone) })
	}
}

// mapExtents writes new extents into the map, and records them in runs. The extents that they
// replace go to gone.
func (d *Disk) mapExtents(first uint32, fresh []uint32, gone *pendingFree) {
	for i := 0; i < len(fresh); {
		n := 1
		for fresh[i] != 0 && i+n < len(fresh) && fresh[i+n] == fresh[i]+uint32(n) {
			n++
		}
		if fresh[i] != 0 {
			d.pool.meta.mapRun(d.volume, first+uint32(i), fresh[i]-1, uint32(n), gone)
		}
		i += n
	}
}

// allocMissing allocates an extent for each that is unmapped or shared.
func (d *Disk) allocMissing(fresh []uint32, first uint32, alloc func() (uint32, error)) error {
	for i := range fresh {
		if d.owns(first + uint32(i)) {
			continue
		}
		if e, err := alloc(); err == nil {
			fresh[i] = e + 1
		} else if !d.owns(first + uint32(i)) { // it may have shared the extent with the trash
			return err
		}
	}
	return nil
}

func used(fresh []uint32) []uint32 {
	var list []uint32
	for _, e := range fresh {
		if e != 0 {
			list = append(list, e-1)
		}
	}
	return list
}

// erase unmaps the extents that a request covers, if it may, and zeroes the rest of its range, if
// it must.
func (d *Disk) erase(r *block.Request) error {
	size, end := d.pool.extent, r.Offset+r.Length
	first, last := (r.Offset+size-1)/size, end/size
	if end == d.size.Load() {
		last = (end + size - 1) / size
	}
	whole := first < last && (r.Op == block.Discard || r.Unmap) && !d.thick.Load()
	if whole {
		d.unmapRange(uint32(first), uint32(last-first))
	}
	if r.Op == block.Discard || r.Length == 0 {
		return nil
	}
	if !whole {
		return d.clear(r.Offset, end)
	}
	if err := d.clear(r.Offset, first*size); err != nil {
		return err
	}
	return d.clear(min(last*size, end), end)
}

// clear writes zeroes to the mapped extents between two offsets.
func (d *Disk) clear(from, to uint64) (err error) {
	if from >= to {
		return nil
	}
	size := d.pool.extent
	first, last := from/size, (to-1)/size
	d.volume.each(uint32(first), uint32(last-first+1), func(n, _ uint32) {
		if err == nil {
			err = d.clearExtent(max(from, uint64(n)*size), min(to, uint64(n+1)*size))
			d.pool.commits.commitIfBacklogged()
		}
	})
	return err
}

// clearExtent writes zeroes to a range within one mapped extent.
func (d *Disk) clearExtent(from, to uint64) error {
	p := d.pool
	n := uint32(from / p.extent)
	switch err := d.ownWhole(n); {
	case errors.Is(err, block.ErrMedium):
		return (&task{disk: d}).writeSparingly(&block.Request{Op: block.Write, Offset: from, Length: to - from, Pieces: zeroes(to - from)})
	case err != nil:
		return err
	}
	extent, _ := d.volume.find(n)
	return layer.Clear(p.below, p.at(extent)+from%p.extent, to-from)
}

// unmapRange unmaps a range, a leaf at a time. The extents are free once no request uses them and
// the journal records it.
func (d *Disk) unmapRange(first, count uint32) {
	p, v := d.pool, d.volume
	for end := first + count; first < end; {
		var gone pendingFree
		next, changed := first, false
		for next < end && gone.size() < maxPendingFree {
			n := min(end-next, leafSize-next%leafSize)
			if v.leaf(next) != nil {
				p.meta.locked(func() {
					before := v.used
					p.meta.state.unassign(v, next, n, &gone)
					changed = changed || v.used < before
				})
			}
			next += n
		}
		if changed {
			p.meta.record(v, func(pending *pendingChanges) { pending.unmapped(v.id, first, next-first) })
			d.deferFree(gone)
			p.commits.commitIfBacklogged()
		}
		first = next
	}
}
