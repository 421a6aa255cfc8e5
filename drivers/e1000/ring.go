package e1000

import (
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
)

const (
	// A ring has longRing descriptors on a card with up to two queues, else half as many.
	longRing = 512
	// bufferSize bytes of memory come with each descriptor.
	bufferSize = 2048
)

// ring is a ring of descriptors with the memory for its frames.
type ring struct {
	regs    pci.Registers
	base    uint32          // its first register; all rings have the same register layout
	size    uint32          // a power of two
	words   []atomic.Uint64 // two for each descriptor
	at      uint64          // as the card knows it
	buffers dma.Block
}

func (c *card) newRing(base, size uint32) (r ring, err error) {
	descriptors, err := c.alloc(16 * size)
	if err != nil {
		return r, err
	}
	r = ring{regs: c.regs, base: base, size: size, words: dma.View[atomic.Uint64](descriptors.Bytes), at: descriptors.Addr}
	r.buffers, err = c.alloc(bufferSize * size)
	return r, err
}

func (c *card) alloc(n uint32) (dma.Block, error) {
	b, err := c.device.DMA().Alloc(int(n), 0)
	if err == nil {
		c.blocks = append(c.blocks, b)
	}
	return b, err
}

// register returns the ring's counterpart of a register of the first receive ring.
func (r *ring) register(like uint32) uint32 { return r.base + like - regRDBAL }

// show tells the card where the ring is.
func (r *ring) show() {
	r.regs.Store32(r.base, uint32(r.at))
	r.regs.Store32(r.register(regRDBAH), uint32(r.at>>32))
	r.regs.Store32(r.register(regRDLEN), 16*r.size)
	r.regs.Store32(r.register(regRDH), 0)
	r.setTail(0)
}

// setTail gives the card the descriptors before i.
func (r *ring) setTail(i uint32) { r.regs.Store32(r.register(regRDT), r.index(i)) }

// index is the place of a descriptor. Their numbers go on beyond the ring's end.
func (r *ring) index(i uint32) uint32 { return i & (r.size - 1) }

// put writes a descriptor; the second word says what it is.
func (r *ring) put(i uint32, first, second uint64) {
	r.words[2*r.index(i)].Store(first)
	r.words[2*r.index(i)+1].Store(second)
}

// state is a descriptor's second word.
func (r *ring) state(i uint32) uint64 { return r.words[2*r.index(i)+1].Load() }
