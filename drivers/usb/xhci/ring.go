package xhci

import (
	"sync/atomic"

	"ringo/drivers/dma"
)

// trb is a Transfer Request Block: a command, a part of a transfer, or an event.
type trb struct {
	parameter       uint64
	status, control uint32
}

// code is how something has ended, in an event.
func (t *trb) code() uint8 { return uint8(t.status >> completionShift) }

// ring is one that the controller reads. Its last TRB leads back to the first.
type ring struct {
	words []atomic.Uint32 // four to a TRB
	addr  uint64
	next  int
	cycle uint32
}

func newRing(b []byte, addr uint64) ring {
	return ring{words: dma.View[atomic.Uint32](b), addr: addr, cycle: trbCycle}
}

// restart begins anew with a ring that the controller does not read.
func (r *ring) restart() {
	for i := range r.words {
		r.words[i].Store(0)
	}
	r.next, r.cycle = 0, trbCycle
}

// put adds a TRB and gives its address. The controller takes it when its bell rings.
func (r *ring) put(t trb) (addr uint64) {
	addr = r.position()
	r.write(r.next, t)
	r.advance(t)
	return addr
}

// putChain adds the TRBs of one transfer and notes their addresses. The first is handed over
// last, since the controller may read ahead.
func (r *ring) putChain(trbs []trb, addrs []uint64) {
	first := *r
	addrs[0] = r.position()
	r.advance(trbs[0])
	for i, t := range trbs[1:] {
		addrs[i+1] = r.put(t)
	}
	first.write(first.next, trbs[0])
}

// advance moves past a TRB. A link within a transfer is part of its chain.
func (r *ring) advance(t trb) {
	last := len(r.words)/4 - 1
	r.next++
	if r.next == last {
		r.write(last, trb{parameter: r.addr, control: trbLink | trbToggle | t.control&trbChain})
		r.next, r.cycle = 0, r.cycle^trbCycle
	}
}

// write hands over a TRB by its last word.
func (r *ring) write(i int, t trb) {
	w := r.words[4*i:][:4]
	w[0].Store(uint32(t.parameter))
	w[1].Store(uint32(t.parameter >> 32))
	w[2].Store(t.status)
	w[3].Store(t.control | r.cycle)
}

// position is where the next TRB will be.
func (r *ring) position() uint64 { return r.addr + trbSize*uint64(r.next) }

// eventRing is one that the controller writes.
type eventRing struct{ ring }

// take returns the next event, if there is one.
func (r *eventRing) take() (t trb, ok bool) {
	w := r.words[4*r.next:][:4]
	if t.control = w[3].Load(); t.control&trbCycle != r.cycle {
		return t, false
	}
	t.parameter = uint64(w[0].Load()) | uint64(w[1].Load())<<32
	t.status = w[2].Load()
	r.next++
	if r.next == len(r.words)/4 {
		r.next, r.cycle = 0, r.cycle^trbCycle
	}
	return t, true
}
