package virtiotest

import (
	"encoding/binary"

	"ringo/devices/virtio"
	"ringo/memory"
)

// Ring is the driver's side of a queue, in the format that was negotiated. It
// allocates nothing while it is used.
type Ring struct {
	owner                *Driver
	index                int
	size                 int
	packed, event        bool
	desc, driver, device memory.GPA

	next  int  // split: index of the next available chain; packed: descriptor
	wrap  bool // of next
	used  int  // the same for used ones
	uwrap bool
	kick  int // next at the last Kick
	kwrap bool
	free  []int // chain numbers
	slots []int // descriptors of each chain

	tables memory.GPA // an indirect table for each chain number
	word   [16]byte
}

const (
	tableSize = 64 // descriptors of an indirect table
	flagNext  = 1
	flagWrite = 2
	flagTable = 4
)

func newRing(d *Driver, index, size int) *Ring {
	r := &Ring{
		owner: d, index: index, size: size, packed: d.Features&virtio.FeaturePacked != 0,
		event: d.Features&virtio.FeatureEvent != 0,
		desc:  d.Alloc(16 * size), driver: d.Alloc(6 + 2*size), device: d.Alloc(6 + 8*size),
		wrap: true, uwrap: true, kwrap: true, slots: make([]int, size), tables: d.Alloc(16 * tableSize * size),
	}
	for _, part := range []struct {
		a memory.GPA
		n int
	}{{r.desc, 16 * size}, {r.driver, 6 + 2*size}, {r.device, 6 + 8*size}} {
		d.must(d.WriteAt(make([]byte, part.n), part.a))
	}
	for i := range size {
		r.free = append(r.free, size-1-i)
	}
	return r
}

// Size is the number of descriptors.
func (r *Ring) Size() int { return r.size }

func (r *Ring) store(a memory.GPA, n int, v uint64) {
	binary.LittleEndian.PutUint64(r.word[:], v)
	if !r.owner.TryWrite(r.word[:n], a) {
		r.owner.must(r.owner.WriteAt(r.word[:n], a))
	}
}

func (r *Ring) load(a memory.GPA, n int) uint64 {
	clear(r.word[:8])
	if !r.owner.TryRead(r.word[:n], a) {
		r.owner.must(r.owner.ReadAt(r.word[:n], a))
	}
	return binary.LittleEndian.Uint64(r.word[:])
}

// descriptor writes one; last is its last field, next or ID and flags.
func (r *Ring) descriptor(a memory.GPA, b virtio.Buffer, last uint64) {
	r.store(a, 8, uint64(b.GPA))
	r.store(a+8, 8, b.Len|last<<32)
}

// Add makes buffers available, in an indirect table if there are several, and
// gives the chain's number. The device hears of it by Kick.
func (r *Ring) Add(out, in []virtio.Buffer) int {
	n := r.free[len(r.free)-1]
	r.free = r.free[:len(r.free)-1]
	r.slots[n] = 1
	table := r.tables + memory.GPA(n*16*tableSize)
	count := len(out) + len(in)
	for i := range count {
		b, flags := virtio.Buffer{}, uint64(0)
		if i < len(out) {
			b = out[i]
		} else {
			b, flags = in[i-len(out)], flagWrite
		}
		link := uint64(0)
		if i < count-1 && !r.packed {
			flags, link = flags|flagNext, uint64(i+1)
		}
		r.descriptor(table+memory.GPA(16*i), b, r.last(flags, link))
	}
	r.Offer(n, virtio.Buffer{GPA: table, Len: uint64(16 * count)}, flagTable)
	return n
}

// last packs flags and next or ID as the format has them.
func (r *Ring) last(flags, link uint64) uint64 {
	if r.packed {
		return link | flags<<16
	}
	return flags | link<<16
}

// Offer makes one descriptor available, with any flags.
func (r *Ring) Offer(n int, b virtio.Buffer, flags uint64) {
	if !r.packed {
		r.descriptor(r.desc+memory.GPA(16*n), b, r.last(flags, 0))
		r.Available(uint16(n))
		return
	}
	if r.wrap {
		flags |= 1 << 7
	} else {
		flags |= 1 << 15
	}
	r.descriptor(r.desc+memory.GPA(16*r.next), b, r.last(flags, uint64(n)))
	r.next++
	if r.next == r.size {
		r.next, r.wrap = 0, !r.wrap
	}
}

// Available puts a head into a split ring's available ring.
func (r *Ring) Available(head uint16) {
	r.store(r.driver+4+memory.GPA(2*(r.next%r.size)), 2, uint64(head))
	r.next++
	r.store(r.driver+2, 2, uint64(uint16(r.next)))
}

// Skip makes a split ring's index jump.
func (r *Ring) Skip(n int) { r.store(r.driver+2, 2, uint64(uint16(r.next+n))) }

// Scribble fills the driver's areas with p, again and again.
func (r *Ring) Scribble(p []byte) {
	if len(p) == 0 {
		return
	}
	area := func(a memory.GPA, n int) {
		b := make([]byte, n)
		for i := range b {
			b[i] = p[i%len(p)]
		}
		r.owner.must(r.owner.WriteAt(b, a))
	}
	area(r.desc, 16*r.size)
	area(r.driver, 6+2*r.size)
}

// Wanted reports whether the device wants to be notified of what was added since
// the last Kick.
func (r *Ring) Wanted() bool {
	switch {
	case !r.packed && r.event:
		at := uint16(r.load(r.device+4+memory.GPA(8*r.size), 2))
		return uint16(r.next)-at-1 < uint16(r.next)-uint16(r.kick)
	case !r.packed:
		return r.load(r.device, 2)&1 == 0
	}
	word := r.load(r.device, 4)
	if word>>16&3 != 2 {
		return word>>16&3 == 0
	}
	place := func(at int, wrap bool) int {
		if wrap {
			return at
		}
		return at + r.size
	}
	old, n := place(r.kick, r.kwrap), 2*r.size
	at := place(int(word&0x7FFF), word>>15&1 != 0)
	return (at-old+n)%n < (place(r.next, r.wrap)-old+n)%n
}

// Kick notifies the device if it wants that, on the caller's thread.
func (r *Ring) Kick() bool {
	wanted := r.Wanted()
	r.kick, r.kwrap = r.next, r.wrap
	if wanted {
		r.Notify()
	}
	return wanted
}

// Notify notifies the device anyway.
func (r *Ring) Notify() {
	r.owner.Write(r.owner.notify+uint64(4*r.index), 2, uint64(r.index))
}

// Used takes the next chain that is done, and how many bytes were written.
func (r *Ring) Used() (n int, written uint32, ok bool) {
	if r.packed {
		half := r.load(r.desc+memory.GPA(16*r.used+8), 8)
		flags := half >> 48
		if flags>>7&1 != 0 != r.uwrap || flags>>15&1 != 0 != r.uwrap {
			return 0, 0, false
		}
		n, written = int(half>>32&0xFFFF), uint32(half)
		r.used += r.slots[n]
		if r.used >= r.size {
			r.used, r.uwrap = r.used-r.size, !r.uwrap
		}
	} else {
		index, present := r.owner.Load32(r.device)
		if !present && r.owner.Dynamic() {
			index = uint32(r.load(r.device, 4))
		}
		if uint16(index>>16) == uint16(r.used) {
			return 0, 0, false
		}
		e := r.load(r.device+4+memory.GPA(8*(r.used%r.size)), 8)
		n, written = int(uint32(e)), uint32(e>>32)
		r.used++
	}
	r.free = append(r.free, n)
	return n, written, true
}

// WantInterrupt asks for one when the next chain is done; without event index
// that is always so.
func (r *Ring) WantInterrupt() {
	switch {
	case !r.event:
	case r.packed:
		at := uint64(r.used)
		if r.uwrap {
			at |= 1 << 15
		}
		r.store(r.driver, 4, at|2<<16)
	default:
		r.store(r.driver+4+memory.GPA(2*r.size), 2, uint64(uint16(r.used)))
	}
}
