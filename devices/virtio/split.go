package virtio

import (
	"ringo/memory"
	"ringo/snapshot"
)

// split is the format with a table of descriptors and two rings of indexes
// (section 2.7 "Split Virtqueues").
type split struct {
	size  uint16 // a power of two
	event bool   // VIRTIO_F_EVENT_IDX
	fence fence

	next  uint16 // index of the next available chain
	seen  uint16 // the driver's index, as read last
	armed uint16 // what arm wrote last

	used  uint16 // index of the next used element
	shown uint16 // the same at the last publish
	begun uint16 // the same at the one before
}

// Offsets in the available and the used ring.
const (
	ringFlags = 0
	ringIndex = 2
	ringStart = 4

	availNoInterrupt = 1
)

func (r *split) areas() (sizes, align [3]uint64) {
	n := uint64(r.size)
	return [3]uint64{16 * n, 6 + 2*n, 6 + 8*n}, [3]uint64{16, 2, 4}
}

func (r *split) take(w *memory.Windows, c *Chain) (indirect descriptor, ok bool, err error) {
	avail := w.At(areaDriver)
	if r.next == r.seen {
		if r.seen = avail.Load16(ringIndex); r.next == r.seen {
			return descriptor{}, false, nil
		}
	}
	if r.seen-r.next > r.size {
		return descriptor{}, false, errIndex
	}
	i := avail.Load16(ringStart + 2*uint64(r.next&(r.size-1)))
	r.next++
	c.id = i
	table := w.At(areaDesc)
	for n := uint16(0); ; n++ {
		if i >= r.size || n == r.size {
			return descriptor{}, false, errIndex
		}
		addr, half := table.LoadPair(uint64(i) * 16)
		d := descriptor{addr, uint32(half), uint16(half >> 32), uint16(half >> 48)}
		switch {
		case d.flags&(descIndirect|descNext) == descIndirect:
			return d, true, nil
		case d.flags&descIndirect != 0:
			return descriptor{}, false, errIndirect
		}
		if err := c.add(d.buffer(), d.flags); err != nil || d.flags&descNext == 0 {
			return descriptor{}, err == nil, err
		}
		i = d.link
	}
}

func (r *split) untake(*Chain) { r.next-- }

func (r *split) arm(w *memory.Windows) bool {
	if r.next != r.seen {
		return true
	}
	if r.event && r.armed != r.next {
		w.At(areaDevice).Store16(ringStart+8*uint64(r.size), r.next)
		r.armed = r.next
		r.fence.full()
	}
	return w.At(areaDriver).Load16(ringIndex) != r.next
}

func (r *split) suppress(w *memory.Windows, n uint16) bool {
	if r.event {
		r.armed = r.next + n // for allEntries just behind next, where the driver never gets
		w.At(areaDevice).Store16(ringStart+8*uint64(r.size), r.armed)
	}
	return r.event
}

func (r *split) publish(w *memory.Windows, chains []*Chain) bool {
	ring := w.At(areaDevice)
	for _, c := range chains {
		at := ringStart + 8*uint64(r.used&(r.size-1))
		ring.Put32(at, uint32(c.id))
		ring.Put32(at+4, c.written)
		r.used++
	}
	ring.Mark()
	r.begun, r.shown = r.shown, r.used
	// This store is ordered before the loads, so that a driver that turns
	// interrupts on and looks again misses nothing.
	ring.Store32(ringFlags, uint32(r.used)<<16)
	return r.wants(w, position{at: r.begun}, position{at: r.shown})
}

func (r *split) mark() (from, to position) { return position{at: r.begun}, position{at: r.shown} }

func (r *split) wants(w *memory.Windows, from, to position) bool {
	avail := w.At(areaDriver)
	if r.event {
		at := avail.Load16(ringStart + 2*uint64(r.size))
		return to.at-at-1 < to.at-from.at
	}
	return to != from && avail.Load16(ringFlags)&availNoInterrupt == 0
}

func (r *split) save(e *snapshot.Encoder) {
	e.Uint16("next", r.next)
	e.Uint16("used", r.used)
}

func (r *split) load(d *snapshot.Decoder) {
	r.next = d.Uint16("next")
	r.used = d.Uint16("used")
	r.seen = r.next
	r.armed = r.next - 1
	r.shown = r.used
	r.begun = r.used
}
