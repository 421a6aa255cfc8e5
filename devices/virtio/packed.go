package virtio

import (
	"ringo/memory"
	"ringo/snapshot"
)

// packed is the format with one ring of descriptors that both sides write
// (section 2.8 "Packed Virtqueues").
type packed struct {
	size  uint16
	event bool
	next  position // of the next available descriptor
	armed position

	used  position // where the next used descriptor goes
	shown position // the same at the last publish
	begun position // the same at the one before
}

// position is a place in the ring, with the wrap counter of that round.
type position struct {
	at   uint16
	wrap bool
}

// advance moves by n, which is at most size.
func (p *position) advance(n, size uint16) {
	p.at += n
	if p.at >= size {
		p.at -= size
		p.wrap = !p.wrap
	}
}

// since returns the descriptors from old to p, which are less than two rounds apart.
func (p position) since(old position, size uint16) uint32 {
	n := uint32(size)
	d := uint32(p.at) + 2*n - uint32(old.at)
	if p.wrap != old.wrap {
		d += n
	}
	if d >= 2*n {
		d -= 2 * n
	}
	if d >= 2*n { // a driver has named a place beyond the ring
		d %= 2 * n
	}
	return d
}

// bits are the position as event suppression has it.
func (p position) bits() uint32 {
	if p.wrap {
		return uint32(p.at) | 1<<15
	}
	return uint32(p.at)
}

func positionOf(bits uint16) position { return position{bits &^ (1 << 15), bits>>15 != 0} }

// Flags of a packed descriptor, beside those that both formats have.
const (
	packedAvail = 1 << 7
	packedUsed  = 1 << 15
)

// Event suppression: flags are in the upper half of the word.
const (
	eventEnable  = 0
	eventDisable = 1
	eventDesc    = 2
)

func (r *packed) areas() (sizes, align [3]uint64) {
	return [3]uint64{16 * uint64(r.size), 4, 4}, [3]uint64{16, 4, 4}
}

// available reports whether a descriptor's flags mark it as available at p.
func (p position) available(flags uint16) bool {
	want := uint16(packedUsed)
	if p.wrap {
		want = packedAvail
	}
	return flags&(packedAvail|packedUsed) == want
}

// descriptorOf takes a packed descriptor apart.
func descriptorOf(addr, half uint64) descriptor {
	return descriptor{addr, uint32(half), uint16(half >> 48), uint16(half >> 32)}
}

func (r *packed) take(w *memory.Windows, c *Chain) (indirect descriptor, ok bool, err error) {
	table := w.At(areaDesc)
	p := r.next
	d := descriptorOf(table.LoadPair(uint64(p.at) * 16))
	if !p.available(d.flags) {
		return descriptor{}, false, nil
	}
	for n := uint16(1); ; n++ {
		p.advance(1, r.size)
		last := d.flags&descNext == 0
		if d.flags&descIndirect != 0 {
			if !last {
				return descriptor{}, false, errIndirect
			}
			indirect = d
		} else if err := c.add(d.buffer(), d.flags); err != nil {
			return descriptor{}, false, err
		}
		if last {
			c.id, c.slots, r.next = d.link, n, p
			return indirect, true, nil
		}
		if n == r.size {
			return descriptor{}, false, errLong
		}
		d = descriptorOf(table.LoadPair(uint64(p.at) * 16))
	}
}

func (r *packed) untake(c *Chain) {
	r.next.advance(r.size-c.slots, r.size) // a round ahead of where it was
	r.next.wrap = !r.next.wrap
}

func (r *packed) arm(w *memory.Windows) bool {
	table, off := w.At(areaDesc), uint64(r.next.at)*16+8
	if r.next.available(uint16(table.Load64(off) >> 48)) {
		return true
	}
	if !r.event || r.armed == r.next {
		return false
	}
	r.armed = r.next
	w.At(areaDevice).Store32(0, r.next.bits()|eventDesc<<16) // ordered before the load
	return r.next.available(uint16(table.Load64(off) >> 48))
}

func (r *packed) suppress(w *memory.Windows, n uint16) bool {
	switch {
	case !r.event:
		return false
	case n == allEntries:
		r.armed = position{at: r.size} // next is never there
		w.At(areaDevice).Store32(0, eventDisable<<16)
	default:
		r.armed = r.next
		r.armed.advance(n, r.size)
		w.At(areaDevice).Store32(0, r.armed.bits()|eventDesc<<16)
	}
	return true
}

// use advances past a chain, and returns the offset and the second half of its used descriptor.
func (r *packed) use(c *Chain) (off, half uint64) {
	off, half = uint64(r.used.at)*16+8, uint64(c.written)|uint64(c.id)<<32
	if r.used.wrap {
		half |= (packedAvail | packedUsed) << 48
	}
	if len(c.In) != 0 {
		half |= descWrite << 48
	}
	r.used.advance(c.slots, r.size)
	return off, half
}

func (r *packed) publish(w *memory.Windows, chains []*Chain) bool {
	if len(chains) == 0 {
		return false
	}
	table := w.At(areaDesc)
	// The first is written last, because a driver stops at a descriptor that is not used.
	off, half := r.use(chains[0])
	for _, c := range chains[1:] {
		table.Put64(r.use(c))
	}
	if len(chains) > 1 {
		table.Mark()
	}
	// As in a split ring, the loads come after this store.
	table.Store64(off, half)
	r.begun, r.shown = r.shown, r.used
	return r.wants(w, r.begun, r.shown)
}

func (r *packed) mark() (from, to position) { return r.begun, r.shown }

func (r *packed) wants(w *memory.Windows, from, to position) bool {
	word := w.At(areaDriver).Load32(0)
	switch word >> 16 & 3 {
	case eventDisable:
		return false
	case eventDesc:
		at := positionOf(uint16(word))
		if !r.event || at == from && from != to { // as for a driver that waits for the next
			return true
		}
		return at.since(from, r.size) < to.since(from, r.size)
	}
	return true
}

func (r *packed) save(e *snapshot.Encoder) {
	e.Uint16("next", uint16(r.next.bits()))
	e.Uint16("used", uint16(r.used.bits()))
}

func (r *packed) load(d *snapshot.Decoder) {
	r.next, r.used = positionOf(d.Uint16("next")), positionOf(d.Uint16("used"))
	if r.next.at >= r.size || r.used.at >= r.size {
		d.Refuse("used", "positions %d and %d in a queue of %d", r.next.at, r.used.at, r.size)
	}
	r.shown, r.begun = r.used, r.used
	r.armed = r.next
	r.armed.wrap = !r.armed.wrap
}
