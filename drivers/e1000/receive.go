package e1000

import "ringo/drivers/nicio"

// receiver is the nicio.Receiver. Each descriptor has a buffer; a jumbo frame takes several.
type receiver struct {
	ring
	vector
	format *writeBack
	next   uint32 // the descriptor that the card fills next
	first  uint32 // the first that it has not got back
}

// fill gives all buffers to their descriptors.
func (r *receiver) fill() {
	r.next, r.first = 0, 0
	for i := range r.size {
		r.give(i)
	}
}

func (r *receiver) give(i uint32) { r.put(i, r.buffers.Addr+uint64(r.index(i))*bufferSize, 0) }

// offer lets the card have all descriptors but one: a full ring would look empty.
func (r *receiver) offer() { r.setTail(r.next - 1) }

// arrived is how many descriptors the next frame has, and 0 until all of it is there.
func (r *receiver) arrived() uint32 {
	for n := uint32(1); ; n++ {
		state := r.state(r.next + n - 1)
		if state&r.format.done == 0 {
			return 0
		}
		if state&r.format.last != 0 || n == nicio.MaxBuffers {
			return n
		}
	}
}

// Receive implements nicio.Receiver.
func (r *receiver) Receive(b *nicio.Batch) {
	w := r.format
	for !b.Full() {
		n := r.arrived()
		if n == 0 {
			return
		}
		var state uint64 // the last descriptor has the status of the frame
		fits := true
		for range n {
			state = r.state(r.next)
			length := int(uint16(state >> w.length))
			if fits = fits && length <= bufferSize; fits {
				b.Add(r.buffers.Bytes, int(r.index(r.next))*bufferSize, length)
			}
			r.next++
		}
		if !fits || state&(w.last|w.errors) != w.last {
			b.Drop()
		} else if f := b.End(); f != nil {
			f.Valid = state&w.summed != 0 && state&w.wrong == 0
		}
	}
}

// Recycle implements nicio.Receiver. A ring that had frames is asked once more, which is cheaper
// than masking and unmasking its interrupt for each few of them.
func (r *receiver) Recycle() (more bool) {
	if r.first == r.next {
		return false
	}
	for ; r.first != r.next; r.first++ {
		r.give(r.first)
	}
	r.offer()
	return true
}
