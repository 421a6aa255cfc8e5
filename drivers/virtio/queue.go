package virtio

import (
	"fmt"
	"math/bits"
	"sync/atomic"

	"ringo/drivers/dma"
)

// Queue is a split virtqueue. It has a fixed number of slots, each with a chain of
// descriptors of its own, so nothing is looked for when buffers go to the device. One
// goroutine at a time uses it.
type Queue struct {
	v     *Device
	index uint16
	size  uint32 // entries of the rings, a power of two
	slots int
	chain int // descriptors of a slot

	block       dma.Block
	descriptors []descriptor
	tables      []descriptor // of the slots: one after the other
	lengths     []uint16     // descriptors in use, by slot
	ring        []uint16     // available
	available   []atomic.Uint32
	used        []atomic.Uint32
	notify      uint32 // register

	indirect bool // the tables are apart from descriptors
	events   bool
	polled   bool   // it has no interrupt
	flags    uint32 // of the available ring
	next     uint16 // index of the next entry of ring
	told     uint16 // the one that the device knows
	taken    uint16 // index of the next element of used
	wakeAt   uint16 // the one at which the device interrupts
}

// descriptor is an entry of a descriptor table.
type descriptor struct {
	addr  uint64
	bytes uint32
	flags uint16
	next  uint16
}

const (
	flagNext     = 1
	flagWrite    = 2 // the device writes
	flagIndirect = 4

	usedQuiet      = 1 // the device wants no notification
	availableQuiet = 1 // the driver wants no interrupt
)

// Words of the rings. Flags and index come first and share one. What the other side
// wants to hear of is behind the entries; the word's upper half is nobody's.
const (
	wordIndex = 0
	wordRing  = 1
)

// NewQueue makes the queue with an index. It has up to the given number of slots, each
// with a chain of descriptors.
func (v *Device) NewQueue(index, slots, chain int) (*Queue, error) {
	r, at := v.common.regs, v.common.at
	r.Store16(at+comQueueSelect, uint16(index))
	most := uint32(r.Load16(at + comQueueSize))
	q := &Queue{v: v, index: uint16(index), chain: chain, indirect: chain > 2 && v.Features&featureIndirect != 0, events: v.Features&featureEvent != 0}
	each := 1
	if !q.indirect {
		each = chain
	}
	size := min(1<<bits.Len(uint(slots*each-1)), 1<<bits.Len32(most)/2, 1<<15)
	q.size, q.slots = uint32(size), min(slots, size/each)
	if q.slots == 0 || q.size < 2 {
		return nil, fmt.Errorf("%v: queue %d has %d entries, which is too few", v.PCI, index, most)
	}
	if err := q.allocate(); err != nil {
		return nil, fmt.Errorf("%v: queue %d: %w", v.PCI, index, err)
	}
	v.queues = append(v.queues, q)
	return q, nil
}

// NewPolledQueue makes a queue that does not interrupt. It is read by Poll.
func (v *Device) NewPolledQueue(index, slots, chain int) (*Queue, error) {
	q, err := v.NewQueue(index, slots, chain)
	if err == nil {
		q.polled = true
		q.Quiet()
	}
	return q, err
}

// layout returns where the rings and the slots' tables are in the queue's memory.
func (q *Queue) layout() (available, used, tables, all int) {
	available = int(q.size) * 16
	used = available + int(q.size)*2 + 8
	tables = (used + int(q.size)*8 + 8 + 15) &^ 15
	all = tables
	if q.indirect {
		all += q.slots * q.chain * 16
	}
	return available, used, tables, all
}

func (q *Queue) allocate() (err error) {
	available, used, tables, all := q.layout()
	if q.block, err = q.v.mem.Alloc(all, 0); err != nil {
		return err
	}
	b := q.block.Bytes
	q.descriptors = dma.View[descriptor](b[:available])
	q.available = dma.View[atomic.Uint32](b[available:used])
	q.ring = dma.View[uint16](b[available+4 : used])
	q.used = dma.View[atomic.Uint32](b[used:tables])
	q.tables = q.descriptors
	if q.indirect {
		q.tables = dma.View[descriptor](b[tables:])
	}
	q.lengths = make([]uint16, q.slots)
	q.Clear()
	return nil
}

// Slots is how many chains can be with the device at once.
func (q *Queue) Slots() int { return q.slots }

// Clear makes the rings empty, as they are before the device starts. The slots keep
// their chains.
func (q *Queue) Clear() {
	available, _, tables, _ := q.layout()
	clear(q.block.Bytes[available:tables])
	q.next = 0
	q.told = 0
	q.taken = 0
	q.wakeAt = 0
	q.flags = 0
	if q.polled {
		q.Quiet()
	}
}

// Set makes descriptor i of a slot's chain: bytes at an address, which the device
// reads, or writes. Those that it writes come after those that it reads.
func (q *Queue) Set(slot, i int, addr uint64, bytes uint32, write bool) {
	at := slot*q.chain + i
	flags, next := uint16(flagNext), at+1
	if write {
		flags |= flagWrite
	}
	if q.indirect {
		next = i + 1
	}
	q.tables[at] = descriptor{addr, bytes, flags, uint16(next)}
}

// End makes a slot's chain n descriptors long, after they were set.
func (q *Queue) End(slot, n int) {
	q.tables[slot*q.chain+n-1].flags &^= flagNext
	q.lengths[slot] = uint16(n)
}

// Send puts a slot's chain into the queue. The device sees it after Tell.
func (q *Queue) Send(slot int) {
	head := slot * q.chain
	if q.indirect {
		_, _, tables, _ := q.layout()
		head = slot
		addr := q.block.Addr + uint64(tables+slot*q.chain*16)
		q.descriptors[slot] = descriptor{addr, uint32(q.lengths[slot]) * 16, flagIndirect, 0}
	}
	q.ring[uint32(q.next)&(q.size-1)] = uint16(head)
	q.next++
}

// Offer is Set, End and Send for a queue whose chains are one descriptor, which the
// device reads.
func (q *Queue) Offer(slot int, addr uint64, bytes uint32) {
	q.descriptors[slot] = descriptor{addr: addr, bytes: bytes}
	q.Again(slot)
}

// Again makes a slot available again, in a queue whose chains have one descriptor each.
func (q *Queue) Again(slot int) {
	q.ring[uint32(q.next)&(q.size-1)] = uint16(slot)
	q.next++
}

// Tell gives the device all that was sent, and notifies it if it wants that.
func (q *Queue) Tell() {
	if q.told == q.next {
		return
	}
	// The store is also the barrier before the look at what the device wants.
	q.available[wordIndex].Store(uint32(q.next)<<16 | q.flags)
	wants := q.used[wordIndex].Load()&usedQuiet == 0
	if q.events {
		at := uint16(q.used[wordRing+2*q.size].Load())
		wants = q.next-at-1 < q.next-q.told
	}
	q.told = q.next
	if wants {
		q.v.notify.regs.Store16(q.notify, q.index)
	}
}

// Next returns the next slot that the device has done with, and how many bytes it wrote.
// If there is none, an interrupt will tell of the next one.
func (q *Queue) Next() (slot int, bytes uint32, ok bool) {
	if !q.pending() && !q.Listen() {
		return 0, 0, false
	}
	head, bytes := q.take()
	if !q.indirect {
		head /= q.chain
	}
	return head, bytes, true
}

// Poll returns the next used slot of a queue whose chains have one descriptor each. Unlike Next, it does not ask for an
// interrupt.
func (q *Queue) Poll() (slot int, bytes uint32, ok bool) {
	if ok = q.pending(); ok {
		slot, bytes = q.take()
	}
	return slot, bytes, ok
}

// PollInTurn takes up to limit used slots for as long as they come in order, beginning with slot, and returns their
// number. The queue must have as many slots as entries.
func (q *Queue) PollInTurn(slot, limit int) (n int) {
	used, mask, taken := q.used, q.size-1, uint32(q.taken)
	limit = min(limit, int(uint16(used[wordIndex].Load()>>16)-q.taken))
	for n < limit && used[wordRing+2*((taken+uint32(n))&mask)].Load() == uint32(slot+n)&mask {
		n++
	}
	q.taken += uint16(n)
	return n
}

func (q *Queue) pending() bool { return uint16(q.used[wordIndex].Load()>>16) != q.taken }

func (q *Queue) take() (head int, bytes uint32) {
	at := wordRing + 2*(uint32(q.taken)&(q.size-1))
	q.taken++
	return int(q.used[at].Load()), q.used[at+1].Load()
}

// Quiet asks the device not to interrupt until Listen. One with event indexes needs no asking.
func (q *Queue) Quiet() {
	if !q.events && q.flags == 0 {
		q.setFlags(availableQuiet)
	}
}

// Listen reports whether the device has done with more slots. If not, an interrupt will tell of
// the next one.
func (q *Queue) Listen() (more bool) {
	switch {
	case q.pending():
		return true
	case q.events && q.wakeAt != q.taken:
		q.wakeAt = q.taken
		q.available[wordRing+q.size/2].Store(uint32(q.wakeAt))
	case q.flags != 0:
		q.setFlags(0)
	}
	return q.pending()
}

func (q *Queue) setFlags(flags uint32) {
	q.flags = flags
	q.available[wordIndex].Store(uint32(q.told)<<16 | flags)
}

// announce tells the device of the i-th queue.
func (v *Device) announce(q *Queue, i int) error {
	r, at := v.common.regs, v.common.at
	available, used, _, _ := q.layout()
	r.Store16(at+comQueueSelect, q.index)
	r.Store16(at+comQueueSize, uint16(q.size))
	if q.polled {
		r.Store16(at+comQueueVector, noVector)
	} else if len(v.irqs) > 0 {
		vector := uint16(i % len(v.irqs))
		r.Store16(at+comQueueVector, vector)
		if got := r.Load16(at + comQueueVector); got != vector && !v.line {
			return fmt.Errorf("%v: it has no interrupt for queue %d", v.PCI, q.index)
		}
	}
	set := func(reg uint32, off int) {
		addr := q.block.Addr + uint64(off)
		r.Store32(at+reg, uint32(addr))
		r.Store32(at+reg+4, uint32(addr>>32))
	}
	set(comQueueDescriptors, 0)
	set(comQueueDriver, available)
	set(comQueueDevice, used)
	q.notify = v.notify.at + uint32(r.Load16(at+comQueueNotify))*v.multiply
	r.Store16(at+comQueueEnable, 1)
	return nil
}
