package virtio

import (
	"encoding/binary"

	"ringo/memory"
)

// A chain's indirect table and its Head are read in the ring's Section if each is present and in
// one frame. Otherwise the ring is closed first, because the read may wait.

// inlineHead is enough for the headers of disks and NICs.
const inlineHead = 16

// takeHead copies the chain's Head, which mostly is in one buffer.
func (c *Chain) takeHead() error {
	q := c.queue
	n := q.device.kind.Head
	if c.Head == nil {
		return c.readHead()
	}
	if len(c.Out) == 0 { // a buffer to receive into
		c.Head = c.Head[:0]
		return nil
	}
	if q.inside && c.Out[0].Len >= uint64(n) {
		if from := q.near.Peek(c.Out[0].GPA, uint64(n)); from != nil {
			c.Head = c.Head[:n]
			copy(c.Head, from)
			return nil
		}
	}
	return c.readHead()
}

// readHead copies the chain's Head from anywhere.
func (c *Chain) readHead() error {
	q := c.queue
	q.closeRing()
	n := q.device.kind.Head
	if c.Head == nil {
		c.Head = c.head[:]
		if n > inlineHead {
			c.Head = make([]byte, n)
		}
	}
	c.Head = c.Head[:min(uint64(n), Len(c.Out))]
	return c.read(c.Head, 0, q.foreign)
}

// bufferAt copies the descriptor at an offset of a table, and also returns its second half.
func bufferAt(p []byte, at int) (b Buffer, half uint64) {
	d := (*[16]byte)(p[at : at+16 : len(p)])
	half = binary.LittleEndian.Uint64(d[8:])
	return Buffer{memory.GPA(binary.LittleEndian.Uint64(d[:])), uint64(uint32(half))}, half
}

// takeTable adds the descriptors of an indirect table, which the driver may change meanwhile:
// only a copy of a field is checked and used.
func (c *Chain) takeTable(addr uint64, size uint32) (err error) {
	q := c.queue
	if size%16 != 0 || size == 0 || int(size/16) > q.device.kind.Chain {
		return errIndirect
	}
	p := q.near.Peek(memory.GPA(addr), uint64(size))
	if p == nil {
		if p, err = q.readTable(memory.GPA(addr), int(size)); err != nil {
			return err
		}
	}
	if _, inOrder := q.ring.(*packed); inOrder {
		return c.addInOrder(p)
	}
	return c.addLinked(p)
}

// readTable copies an indirect table from anywhere.
func (q *Queue) readTable(a memory.GPA, size int) ([]byte, error) {
	q.closeRing()
	if len(q.table) < size {
		q.table = make([]byte, size)
	}
	return q.table[:size], q.read(q.table[:size], a, q.foreign)
}

// addInOrder adds the descriptors of a packed queue's table.
func (c *Chain) addInOrder(p []byte) error {
	for at := 0; at < len(p); at += 16 {
		b, half := bufferAt(p, at)
		if err := c.add(b, uint16(half>>48)); err != nil {
			return err
		}
	}
	return nil
}

// addLinked adds the descriptors of a split queue's table, following their links.
func (c *Chain) addLinked(p []byte) error {
	n := len(p) / 16
	for i, left := 0, n; left != 0 && i < n; left-- {
		b, half := bufferAt(p, 16*i)
		err := c.add(b, uint16(half>>32))
		if err != nil || half>>32&descNext == 0 {
			return err
		}
		i = int(half >> 48)
	}
	return errIndex
}
