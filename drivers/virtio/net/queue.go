package net

import (
	"encoding/binary"

	"ringo/drivers/dma"
	"ringo/drivers/virtio"
	"ringo/network/ether"
)

const (
	slots      = 256
	bufferSize = 2048
	headerSize = 12 // before each frame
)

// Flags of the header.
const (
	needsChecksum = 1 << 0
	dataValid     = 1 << 1
)

// queue is a virtqueue with a buffer for each slot.
type queue struct {
	q       *virtio.Queue
	buffers dma.Block
}

// make sets up the slots: each is one descriptor of a whole buffer, which the device
// writes or reads.
func (q *queue) make(v *virtio.Device, index int, write bool) (err error) {
	if q.q, err = v.NewQueue(index, slots, 1); err != nil {
		return err
	}
	if q.buffers, err = v.PCI.DMA().Alloc(q.q.Slots()*bufferSize, 0); err != nil {
		return err
	}
	for slot := range q.q.Slots() {
		q.set(slot, bufferSize, write)
	}
	return nil
}

func (q *queue) set(slot, bytes int, write bool) {
	q.q.Set(slot, 0, q.buffers.Addr+uint64(slot*bufferSize), uint32(bytes), write)
	q.q.End(slot, 1)
}

func (q *queue) buffer(slot int) []byte {
	return q.buffers.Bytes[slot*bufferSize : (slot+1)*bufferSize]
}

// Receive implements nicio.Hardware.
func (c *card) Receive() (frame []byte, o ether.Offload, ok bool) {
	slot, bytes, ok := c.in.q.Next()
	if !ok || slot >= c.in.q.Slots() {
		return nil, o, false
	}
	c.given = append(c.given, slot)
	if bytes < headerSize || bytes > bufferSize {
		return nil, o, true
	}
	b := c.in.buffer(slot)
	o.Valid = b[0]&dataValid != 0
	if b[0]&needsChecksum != 0 {
		o.Checksum = true
		o.CsumStart = binary.LittleEndian.Uint16(b[6:])
		o.CsumOffset = binary.LittleEndian.Uint16(b[8:])
	}
	return b[headerSize:bytes], o, true
}

// Recycle implements nicio.Hardware.
func (c *card) Recycle() {
	for _, slot := range c.given {
		c.in.q.Send(slot)
	}
	c.given = c.given[:0]
	c.in.q.Tell()
}

// reclaim takes back what the device has sent.
func (c *card) reclaim() {
	for {
		slot, _, ok := c.out.q.Next()
		if !ok || slot >= c.out.q.Slots() || len(c.free) == c.out.q.Slots() {
			return
		}
		c.free = append(c.free, slot)
		c.gone++
	}
}

// Spare implements nicio.Hardware.
func (c *card) Spare() bool {
	reserve := c.out.q.Slots() / 8
	if len(c.free) <= reserve {
		c.reclaim()
	}
	return len(c.free) > reserve
}

// Buffer implements nicio.Hardware.
func (c *card) Buffer(o ether.Offload) []byte {
	if len(c.free) == 0 {
		c.reclaim()
	}
	if len(c.free) == 0 {
		return nil
	}
	c.next = c.free[len(c.free)-1]
	c.free = c.free[:len(c.free)-1]
	b := c.out.buffer(c.next)
	clear(b[:headerSize])
	if o.Checksum {
		b[0] = needsChecksum
		binary.LittleEndian.PutUint16(b[6:], o.CsumStart)
		binary.LittleEndian.PutUint16(b[8:], o.CsumOffset)
	}
	return b[headerSize:]
}

// Put implements nicio.Hardware.
func (c *card) Put(length int) {
	c.out.set(c.next, headerSize+length, false)
	c.out.q.Send(c.next)
}

// Tell implements nicio.Hardware.
func (c *card) Tell() { c.out.q.Tell() }

// Progress implements nicio.Hardware.
func (c *card) Progress() (gone uint64, waiting bool) {
	c.reclaim()
	return c.gone, len(c.free) < c.out.q.Slots()
}
