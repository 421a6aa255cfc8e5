package pool

import (
	"ringo/storage/block"
	"ringo/storage/layer"
)

// In a pool with a base, an unmapped extent reads from the base, and one with a zero mark does not.

// base is nil if there is none.
func (dv *device) base() block.Disk {
	if dv.elastic == nil {
		return nil
	}
	return dv.elastic.Base
}

// baseSize is 0 without a base.
func (dv *device) baseSize() uint64 {
	if dv.elastic == nil {
		return 0
	}
	return dv.elastic.baseSize
}

// baseExtents is how many extents of a volume lie over the base.
func (dv *device) baseExtents() uint32 {
	return uint32(min((dv.baseSize()+dv.extent-1)/dv.extent, maxExtents))
}

// mapHole maps n bytes of a read, within an extent whose slot is 0 or a zero mark.
func (dv *device) mapHole(j *layer.Job, slot uint32, at, n uint64) {
	if size := dv.baseSize(); slot == 0 && at < size {
		part := min(n, size-at)
		j.To(dv.elastic.Base, at, part)
		n -= part
	}
	j.Zeroes(n)
}

// mapRead maps a read, which may reach beyond the volume to the end of its last extent.
func (d *Disk) mapRead(j *layer.Job, r *block.Request) { d.mapTransfer(j, r) }

// isBlank reports whether the map says that an extent reads as zeroes from an offset on.
func (d *Disk) isBlank(at uint64) bool {
	slot := d.volume.slot(uint32(at / d.pool.extent))
	return isMark(slot) || slot == 0 && at >= d.pool.baseSize()
}

// nextDataOver implements NextData for a map that may have a base and zero marks.
func (d *Disk) nextDataOver(at, size uint64) (start, length uint64) {
	p, sector := d.pool, uint64(d.info.Sector)
	for at < size {
		slot, next := d.volume.stretch(uint32(at / p.extent))
		end := min(uint64(next)*p.extent, size)
		if slot != 0 && !isMark(slot) {
			return at, end - at
		}
		if slot == 0 && at < p.baseSize() {
			if start, length := p.elastic.Base.NextData(at); length > 0 && start < end {
				from, to := max(at, start/sector*sector), min((start+length+sector-1)/sector*sector, end)
				return from, to - from
			}
		}
		at = end
	}
	return size, 0
}

// stretch returns the slot of extent n, and the next extent that is of another kind (unmapped,
// marked or mapped) or in another leaf.
func (v *volume) stretch(n uint32) (slot, next uint32) {
	l, end := v.leaf(n), n-n%leafSize+leafSize
	if l == nil {
		return 0, end
	}
	slot = l.slots[n%leafSize].Load()
	for next = n + 1; next < end; next++ {
		if s := l.slots[next%leafSize].Load(); (s == 0) != (slot == 0) || isMark(s) != isMark(slot) {
			break
		}
	}
	return slot, next
}

// mark gives zero marks to the extents from first up to end, a leaf at a time. If the journal has no
// room for more runs, the disk grows if needed is set; else the rest stays as it is.
func (t *task) mark(first, end uint32, needed bool) error {
	d, p, v := t.disk, t.disk.pool, t.disk.volume
	for first < end {
		next := min(end, first-first%leafSize+leafSize)
		if slot, same := v.stretch(first); isMark(slot) && same >= next {
			first = next
			continue
		}
		var gone pendingFree
		var size uint64
		p.meta.record(v, func(*pendingChanges) {
			if size = p.grower.worstCase(0, 2); size <= p.below.Info().Size {
				p.meta.mapRun(v, first, zeroMark+first, next-first, &gone)
				first = next
			}
		})
		d.deferFree(gone)
		p.commits.commitIfBacklogged()
		if first < next && !needed {
			return nil
		}
		if first < next {
			if err := t.grow(size); err != nil {
				return err
			}
		}
	}
	return nil
}

// markRuns is how many packed runs hideBase adds to a volume of a size, at most.
func (dv *device) markRuns(size uint64) int {
	return int((min(size, dv.baseSize())/dv.extent + maxRun) / maxRun * min(dv.baseSize(), 1))
}

// hideBase puts zero marks on the unmapped extents of a volume from first on, so that the base does not show through in
// newly added or imported space. The caller holds metadata.mu.
func (m *metadata) hideBase(v *volume, first uint32) {
	if end := min(v.extents(m.extent), m.baseExtents()); first < end {
		m.mapRun(v, first, zeroMark+first, end-first, nil)
	}
}
