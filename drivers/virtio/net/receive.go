package net

import (
	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	"ringo/drivers/virtio"
	"ringo/network/packet"
)

// smallBuffer holds a frame at an MTU of 1500.
const smallBuffer = 2048

// receiver is the nicio.Receiver: a virtqueue with a buffer for each slot.
type receiver struct {
	v      *virtio.Device
	q      *virtio.Queue
	irq    pci.Interrupt
	merge  bool
	memory []byte
	size   int // of a buffer
}

// newReceiver makes a queue whose buffers take up to budget bytes.
func (c *card) newReceiver(index int, irq pci.Interrupt, budget int) (r *receiver, err error) {
	r = &receiver{v: c.v, irq: irq, merge: c.has(featureMerge), size: smallBuffer}
	if !r.merge {
		r.size = (headerSize + packet.HeaderSize + packet.TagSize + c.features().MTU + smallBuffer - 1) &^ (smallBuffer - 1)
	}
	if r.q, err = c.v.NewQueue(index, min(maxSlots, budget/r.size), 1); err != nil {
		return nil, err
	}
	if r.merge && c.v.Features&largeReceive != 0 && 2*r.size*r.q.Slots() <= budget {
		r.size *= 2 // a short ring holds twice as many large frames
	}
	b, err := c.alloc(r.q.Slots() * r.size)
	if err != nil {
		return nil, err
	}
	r.memory = b.Bytes
	for slot := range r.q.Slots() {
		r.q.Set(slot, 0, b.Addr+uint64(slot*r.size), uint32(r.size), true)
		r.q.End(slot, 1)
	}
	return r, nil
}

// fill gives the device all buffers.
func (r *receiver) fill() {
	for slot := range r.q.Slots() {
		r.q.Again(slot)
	}
	r.q.Tell()
}

// Attend implements nicio.Receiver.
func (r *receiver) Attend(f func(link bool) bool) {
	pci.Attend(r.irq, func() bool {
		r.v.Acknowledge()
		return f(false)
	})
}

// Receive implements nicio.Receiver. The buffers go back into the queue at once; the device
// learns of them in Recycle.
func (r *receiver) Receive(b *nicio.Batch) {
	r.q.Quiet()
	for !b.Full() {
		slot, bytes, ok := r.q.Poll()
		if !ok {
			return
		}
		if !r.giveBack(slot, bytes) || bytes < headerSize {
			b.Drop()
			continue
		}
		at := slot * r.size
		h := (*header)(r.memory[at:])
		b.Add(r.memory, at+headerSize, int(bytes)-headerSize)
		if count := h.get(hdrBufferCount); count > 1 && r.merge && !r.gather(b, int(count)) {
			b.Drop()
		} else if f := b.End(); f != nil && h.get(hdrFlags) != 0 { // with the type of GSO
			h.read(f)
		}
	}
}

// gather adds the other buffers of a frame that has count of them, and reports whether it is
// complete. A device publishes them all at once.
func (r *receiver) gather(b *nicio.Batch, count int) (complete bool) {
	complete = count <= nicio.MaxBuffers
	for range count - 1 {
		slot, bytes, ok := r.q.Poll()
		if !ok {
			return false
		}
		if complete = r.giveBack(slot, bytes) && complete; complete {
			b.Add(r.memory, slot*r.size, int(bytes))
		}
	}
	return complete
}

// giveBack puts a used slot into the queue again, and reports whether what the device says of it
// can be true.
func (r *receiver) giveBack(slot int, bytes uint32) bool {
	if slot >= r.q.Slots() {
		return false
	}
	r.q.Again(slot)
	return int(bytes) <= r.size
}

// Recycle implements nicio.Receiver.
func (r *receiver) Recycle() (more bool) {
	r.q.Tell()
	return r.q.Listen()
}
